"""Tests `check_store` on correct stores, and on each with a mistake."""

from functools import partial
from pathlib import Path

import comitia
import pytest
from comitia.checker.hosts.stories import raft_story
from comitia.impl.raft import DurableState, Membership

from . import stores

pytestmark = pytest.mark.slow
SOURCE = Path(stores.__file__).read_text(encoding="utf-8")
ATOMIC = "            for slot in persist.slots:\n"
MISTAKES = {
    "the vote needs a new term": (
        "RaftRows",
        'self.put("named", "term", persist.term)\n            self.put("named", "voted_for", persist.voted_for)',
        'if persist.term != self.load().term:\n                self.put("named", "voted_for", persist.voted_for)\n'
        '            self.put("named", "term", persist.term)',
        r"after write \d+ of b \(term, voted_for\), and a restart: `durable.voted_for` is None, and not 'a'",
    ),
    "no admission": ("RaftRows", "if persist.admitted_at:", "if False:", "write 1 of d .*`durable.admitted_at`"),
    "truncates too little": ("RaftRows", '">=", persist', '">", persist', "truncate_from.*`durable.entries`"),
    "no incarnations": (
        "RaftRows",
        "replace(snapshot)",
        "replace(snapshot, membership=replace(snapshot.membership, incarnations=()))",
        "`durable.snapshot.membership.incarnations`",
    ),
    "sorts as text": ("RaftRows", "integer primary key", "text primary key", "`durable.entries|TypeError"),
    "unsynced commits": ("PbftRows", "= full", "= off", "and a power loss"),
    "unsynced log": ("PbftRows", "= full", "= normal", "and a power loss"),
    "two transactions": ("PbftRows", ATOMIC, f"            self.database.commit()\n{ATOMIC}", "a crash during write"),
    "keeps an old state": ("PbftRows", "persist.stable or persist.state", "persist.state", "`durable.state`"),
    "drops a fetched state": ("PbftRows", "persist.stable or persist.state", "persist.stable", "`durable.state`"),
    "keeps its view change": ("PbftRows", " or persist.is_active:", ":", "`durable.view_change`"),
    "drops its view change": ("PbftRows", "persist.view_change or persist.is_active", "True", "`durable.view_change`"),
    "drops the new view": ("PbftRows", "if persist.new_view:", "if True:", "`durable.new_view`"),
    "one batch in a slot": (
        "PbftRows",
        "sequence, slot)",
        "sequence, replace(slot, bodies=slot.bodies[:1]))",
        "bodies`",
    ),
    "no fsync": ("Journal", "os.fsync(self.file)  # of the record", "", "write 1 .* a power loss: `durable.term`"),
    "no flush": ("Journal", "self.file.flush()", "", "write 1 .* a crash: `durable.term`|nothing to its folder"),
    "hides a failure": (
        "Journal",
        "os.fsync(self.file)  # of the record",
        "with __import__('contextlib').suppress(OSError): os.fsync(self.file)",
        "whose fsync has failed",
    ),
    "no checksum": ("Journal", "break", "pass", "a power loss during .* raises DecodeError"),
    "keeps a torn record": ("Journal", "self.file.truncate(end)", "", "a power loss during .* another write"),
}


@pytest.mark.full(but=["raft-journal"])
@pytest.mark.parametrize(
    ("protocol", "store"),
    [
        ("raft", stores.Journal),
        ("pbft", partial(stores.Journal, protocol="pbft")),
        ("raft", stores.RaftRows),
        ("pbft", stores.PbftRows),
    ],
    ids=["raft-journal", "pbft-journal", "raft-rows", "pbft-rows"],
)
def test_a_correct_store_passes(protocol, store):
    comitia.check_store(protocol, store)


@pytest.mark.full(only=["two transactions", "unsynced commits", "hides a failure", "keeps a torn record"])
@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_mistake_is_reported_with_its_step_and_field(mistake):
    name, right, wrong, report = MISTAKES[mistake]
    assert SOURCE.count(right) == 1
    names = {}
    exec(SOURCE.replace(right, wrong), names)
    with pytest.raises(AssertionError, match=report):
        comitia.check_store("pbft" if name == "PbftRows" else "raft", names[name])


def test_a_store_elsewhere_is_only_reopened_and_may_be_async():
    states = {}

    class Remote:
        def __init__(self, folder):
            self.key = folder

        async def load(self):
            return states.get(self.key, DurableState())

        async def save(self, persist):
            states[self.key] = (await self.load()).after(persist)

    comitia.check_store("raft", Remote, crashes=False)
    with pytest.raises(AssertionError, match="pass `crashes=False`"):
        comitia.check_store("raft", Remote)
    with pytest.raises(ValueError, match="raft and pbft, but none for 'zab'"):
        comitia.check_store("zab", Remote)


def test_the_story_of_raft_sets_each_field_of_a_membership_in_entries_and_in_snapshots():
    persists = [persist for persists in raft_story().values() for persist in persists]
    in_entries = [entry.value for persist in persists for entry in persist.entries]
    in_snapshots = [persist.snapshot.membership for persist in persists if persist.snapshot]
    for values in (in_entries, in_snapshots):
        assert [
            name for name in Membership.__dataclass_fields__ if not any(getattr(one, name, None) for one in values)
        ] == []
