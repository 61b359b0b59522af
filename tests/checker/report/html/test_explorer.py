"""Uses the explorer in a browser: it loses no step, judges as a check does, and shows long work."""

import json
import re
from contextlib import ExitStack
from pathlib import Path

import pytest

from ....support import needs, run
from ....tools.browser import serving

pytestmark = [pytest.mark.slow, needs("playwright")]

COUNTER = r"""---- MODULE Counter ----
EXTENDS Naturals
VARIABLE x
Init == x = 0
Up == x < 4 /\ x' = x + 1
Reset == x = 2 /\ x' = 0
Next == Up \/ Reset
Spec == Init /\ [][Next]_x /\ WF_x(Next)
NotOne == x # 1
Grows == [][x' >= x]_x
Ends == <>(x = 4)
====
"""


class Explorer:
    """The page of an explorer, with the user's actions on it."""

    def __init__(self, page, expect):
        self.page = page
        self.expect = expect
        self.verdict = page.locator("#verdict")
        self.answer = page.locator("#answer")

    def button(self, name):
        return self.page.get_by_role("button", name=name, exact=True)

    def choice(self, action):
        return self.page.get_by_role("group", name=action, exact=True).get_by_role("button").first

    def take(self, *actions):
        for action in actions:
            length = self.page.locator(".row").count()
            self.expect(self.choice(action)).to_be_enabled()
            self.choice(action).press("Enter")
            self.expect_length(length + 1)
        self.expect_choices()

    def find(self, text):
        self.page.locator("#find").fill(text)
        self.button("Find").click()

    def load(self, trace):
        Path("saved.json").write_text(trace if isinstance(trace, str) else json.dumps(trace))
        self.expect(self.button("Load")).to_be_enabled()
        self.page.locator("input[type=file]").set_input_files("saved.json")

    def save(self):
        with self.page.expect_download() as download:
            self.button("Save").click()
        return json.loads(download.value.path().read_text())

    def expect_length(self, length):
        self.expect(self.page.locator(".row")).to_have_count(length)

    def expect_choices(self):
        """Wait for the list of steps, which arrives after its state. An edit in between would hold it up."""
        self.expect(self.page.locator("#choices h3").first).to_be_visible()
        self.expect(self.page.locator('#choices [aria-disabled="true"]')).to_have_count(0)

    def expect_flags(self, *numbers):
        self.expect(self.page.locator(".row.violating .number")).to_have_text(list(map(str, numbers)))


def write_counter(old="", new=""):
    """Save the module in one step, as the server may look at it at any time."""
    Path("new").write_text(COUNTER.replace(old, new))
    Path("new").replace("Counter.tla")


def counting(*values):
    return {"states": [{"x": value} for value in values]}


@pytest.fixture
def explore(page, expect, tmp_path, monkeypatch):
    """Return a function that opens the explorer of a bundled model, or of the counter with more configuration."""
    monkeypatch.chdir(tmp_path)
    write_counter()
    with ExitStack() as stack:

        def open_page(config="", target="Counter.tla"):
            Path("Counter.cfg").write_text(f"SPECIFICATION Spec {config}")
            page.goto(stack.enter_context(serving(target)).address)
            stack.callback(page.goto, "about:blank")
            explorer = Explorer(page, expect)
            explorer.expect_length(1)
            explorer.expect_choices()
            return explorer

        yield open_page


def test_a_failed_find_keeps_the_later_steps(explore, page, expect):
    explorer = explore()
    explorer.take("Up", "Up", "Up")
    page.locator("#step-1").click()
    for text, answer in (("x = 9", "Not found"), ("x = ", "error"), ("x = 1", "already")):
        explorer.find(text)
        expect(explorer.answer).to_contain_text(answer)
        explorer.expect_length(4)
        expect(page.locator("#position")).to_have_text("Step 2")


def test_a_failed_load_keeps_the_steps(explore, expect):
    explorer = explore()
    explorer.take("Up", "Up", "Up")
    for trace, answer in (("{", "not JSON"), (counting(7), "not an initial state"), (counting(0, 1, 3), "step 3 is")):
        explorer.load(trace)
        expect(explorer.answer).to_contain_text(answer)
        explorer.expect_length(4)
    explorer.button("Load its first 2 states").click()
    explorer.expect_length(2)
    explorer.button("Undo").click()
    explorer.expect_length(4)


def test_the_steps_return_when_an_edit_is_undone(explore, page, expect):
    explorer = explore()
    explorer.take("Up", "Up", "Reset")
    write_counter("x < 4", "x < 1")
    expect(page.locator("#edited")).to_contain_text("Step 3, Up, is no longer possible")
    page.reload()
    explorer.expect_length(2)
    write_counter("x < 4", "nothing")
    expect(page.locator("#stale")).to_contain_text("Counter.tla:5")
    assert len(explorer.save()["states"]) == 2
    write_counter()
    explorer.expect_length(4)
    expect(page.locator("#stale, #edited")).to_have_text(["", ""])


@pytest.mark.full
def test_every_change_can_be_undone_and_redone(explore, page, expect):
    explorer = explore()
    expect(page.locator('#tools [aria-disabled="true"]')).to_have_text(["Back", "Undo", "Redo"])
    explorer.take("Up")
    explorer.find("x = 4")
    explorer.expect_length(5)
    page.locator("#step-2").click()
    explorer.choice("Reset").click()
    expect(explorer.answer).to_contain_text("removed 2 later steps")
    explorer.button("Back").click()
    explorer.expect_length(3)
    explorer.load(counting(0))
    explorer.expect_length(1)
    page.reload()
    for button, lengths in (("Undo", [3, 4, 5, 2, 1]), ("Redo", [2, 5, 4, 3, 1])):
        for length in lengths:
            explorer.button(button).click()
            explorer.expect_length(length)
        expect(explorer.button(button)).to_be_disabled()
    page.keyboard.press("b")
    expect(explorer.answer).to_contain_text("no step before")
    assert len(explorer.save()["states"]) == 1


def test_a_loaded_loop_is_judged_and_saved(explore, page, expect):
    explorer = explore("PROPERTY Ends CHECK_DEADLOCK FALSE")
    assert run("check", "Counter.tla", "--engine", "interpreted", "--itf", "loop.json").exit_code == 13
    explorer.load(Path("loop.json").read_text())
    expect(explorer.verdict).to_have_text("property Ends is violated")
    expect(page.locator(".row.loop")).to_contain_text("back to state 1")
    assert explorer.save() == json.loads(Path("loop.json").read_text())


def test_the_first_violation_of_an_invariant_stays_marked(explore, page, expect):
    explorer = explore("INVARIANT NotOne")
    explorer.take("Up", "Up")
    expect(explorer.verdict).to_have_text("invariant NotOne is violated")
    explorer.expect_flags(2)
    explorer.load(counting(0, 1, 2, 0, 1))
    explorer.expect_length(5)
    explorer.expect_flags(2)
    explorer.button("In step 2").click()
    expect(page.locator("#source .cause")).to_have_text(["x # 1"])


def test_a_step_violates_an_action_property(explore, expect):
    explorer = explore("PROPERTY Grows")
    explorer.take("Up", "Up")
    expect(explorer.verdict).to_have_text("exploring")
    explorer.take("Reset", "Up")
    expect(explorer.verdict).to_have_text("action property Grows is violated")
    explorer.expect_flags(4)


@pytest.mark.full
def test_the_flag_of_a_lesson_stays_at_its_step(explore, page, expect):
    run("check", "raft/lesson-forget-vote", "--engine", "interpreted", "--itf", "bug.json")
    explorer = explore(target="raft/lesson-forget-vote")
    explorer.load(Path("bug.json").read_text())
    explorer.expect_flags(11)
    explorer.take("Crash")
    explorer.expect_flags(11)
    expect(page.locator(".ring")).to_have_count(1)


@pytest.mark.parametrize(
    ("config", "verdict", "flags"),
    [("", "deadlock", ["deadlock"]), ("CHECK_DEADLOCK FALSE", "deadlock, which this model allows", [])],
    ids=["checked", "allowed"],
)
def test_a_deadlock_is_named(explore, page, expect, config, verdict, flags):
    explorer = explore(config)
    explorer.find("x = 4")
    expect(explorer.verdict).to_have_text(verdict)
    expect(page.locator(".flag")).to_have_text(flags)


@pytest.mark.full
def test_a_vote_beyond_the_bounds_is_offered_and_marked(explore, page, expect):
    explorer = explore(target="raft")
    explorer.take("Timeout")
    expect(explorer.choice("HandleVoteRequest")).to_contain_text("beyond Bounds")
    expect(explorer.choice("Lose")).not_to_contain_text("beyond")
    explorer.take("HandleVoteRequest", "HandleVoteResponse", "BecomeLeader", "SendAppendEntries")
    expect(page.locator("#step-2")).to_contain_text("beyond Cardinality(messages) <= MaxMessages")
    expect(explorer.verdict).to_have_text("exploring")


@pytest.mark.full
def test_a_search_shows_its_progress_and_can_be_cancelled(explore, page, expect, monkeypatch):
    monkeypatch.setattr("comitia.checker.design.explorer.explorer.MAX_SEARCHED_STATES", 10**9)
    write_counter("x < 4", "TRUE")
    explorer = explore()
    explorer.take("Up", "Up", "Up")
    explorer.find("x < 0")
    expect(page.locator("#progress")).to_have_text(re.compile(r"Searched [\d,]+ of"))
    expect(page.locator("#progress")).to_be_visible()
    for control in (explorer.button("Back"), explorer.button("Back"), explorer.choice("Up")):
        expect(control).to_be_disabled()
        control.click(force=True)
    explorer.button("Cancel").click()
    expect(explorer.answer).to_have_text("Cancelled.")
    explorer.expect_length(4)

    # One long evaluation can be cancelled too, also by leaving the page.
    page.locator("#evaluate").fill(r"\E a, b, c \in 1..9999 : a + b + c < x")
    explorer.button("Evaluate").click()
    expect(explorer.button("Cancel")).to_be_visible()
    page.reload()
    explorer.expect_length(4)
    explorer.take("Up")


def test_an_error_in_next_leaves_no_choices_of_the_state_before(explore, page, expect):
    write_counter("x < 4", r"4 \div (2 - x) > 0")
    explorer = explore()
    explorer.take("Up", "Up")
    expect(page.locator("#choices")).to_contain_text(re.compile("state 3.*division by zero"))
    expect(page.locator("#choices button")).to_have_count(0)
    expect(explorer.verdict).to_have_text("stopped by an error")
    explorer.expect_flags(3)


def test_a_double_click_takes_one_step(explore, page, expect):
    page.clock.install()
    explorer = explore()
    expect(explorer.choice("Up")).to_be_enabled()
    page.clock.pause_at(page.evaluate("Date.now() / 1000 + 60"))
    explorer.choice("Up").click()
    expect(page.locator("#choices h3").first).to_have_text("Enabled in state 2")
    page.clock.run_for(200)
    explorer.choice("Up").click(force=True)
    page.clock.run_for(200)
    expect(explorer.choice("Up")).to_be_enabled()
    explorer.expect_length(2)


def test_a_click_does_not_apply_to_the_choices_of_another_state(explore, page, expect):
    explorer = explore()
    explorer.take("Up", "Up")
    expect(explorer.choice("Reset")).to_be_enabled()
    # Select another state, and click before its choices can arrive.
    explorer.choice("Reset").evaluate("button => { document.getElementById('step-0').click(); button.click(); }")
    expect(page.locator("#choices h3").first).to_have_text("Enabled in state 1")
    expect(explorer.choice("Up")).to_be_enabled()
    expect(page.locator("#position")).to_have_text("Step 1")
    explorer.expect_length(3)


ENDLESS = r"\A i, j, k \in 1..9999 : i + j + k > x"


def test_an_endless_edit_shows_work_and_ends_with_its_undoing_or_with_cancel(explore, page, expect):
    explorer = explore("INVARIANT NotOne")
    write_counter("x # 1", ENDLESS)
    expect(explorer.button("Cancel")).to_be_visible()
    write_counter()
    expect(explorer.button("Cancel")).to_be_hidden()
    explorer.take("Up")

    write_counter("x # 1", ENDLESS)
    expect(explorer.button("Cancel")).to_be_visible()
    explorer.choice("Up").click()
    explorer.button("Cancel").click()
    expect(page.locator("#stale")).to_contain_text("was cancelled")
    explorer.take("Up")
    expect(explorer.verdict).to_have_text("invariant NotOne is violated")
    write_counter("x # 1", "TRUE")
    expect(explorer.verdict).to_have_text("exploring")
    expect(page.locator("#stale")).to_be_empty()


def test_a_new_tab_and_an_edit_keep_the_steps_and_the_selection(explore, page, expect):
    explorer = explore()
    explorer.take("Up", "Up", "Up")
    page.evaluate("sessionStorage.clear()")
    page.reload()
    explorer.expect_length(4)
    page.locator("#step-1").click()
    write_counter("x < 4", "x < 5")
    expect(explorer.answer).to_contain_text("reloaded")
    expect(page.locator("#position")).to_have_text("Step 2")

    page.locator("#search").fill("Up")
    expect(page.locator(".row.match")).to_have_count(3)
    page.locator("#search").press("Escape")
    expect(page.locator(".row.match")).to_have_count(0)


def test_a_node_of_the_graph_says_what_it_replaces(explore, page, expect):
    explorer = explore()
    explorer.load(counting(0, 1, 2) | {"loop": 0})
    explorer.expect_length(4)
    explorer.button("Graph").click()
    page.locator("#graph .node").nth(1).click()
    expect(explorer.answer).to_contain_text("removed 2 later steps")


def test_a_suite_opens_the_model_that_a_check_takes(monkeypatch):
    def note_name(server):
        names.append(server.explorer.answer("start", {})["run"]["name"])

    names = []
    monkeypatch.setattr("comitia.checker.design.explorer.server.ExplorerServer.serve_forever", note_name)
    assert run("explore", "paxos").exit_code == 0
    assert names == ["paxos/standard"]
