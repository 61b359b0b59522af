"""Follows a guide as a reader would. `test_guides.py` describes what a page may contain."""

import os
import re
import shutil
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

from comitia.impl.runtime.processes import free_addresses

ROOT = Path(__file__).resolve().parents[1]
BLOCK = re.compile(r"((?:^.+\n)*)\n```(\w*)\n((?s:.*?))^```$", re.MULTILINE)
COMMAND = re.compile(r"^\$ (.*<<'(\w+)'\n(?s:.*?)^\2|(?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)


def fits(shown, text):
    """Return True if `text` is `shown`, with any text for each `…`. Spaces at the end of a line do not count."""
    shown, text = (re.sub(r"(?m) +$", "", one).strip("\n") + "\n" for one in (shown, text))
    # An atomic group takes the first place where a piece occurs, so a mismatch needs no backtracking.
    first, *others = map(re.escape, re.split(r"(?m)^ *…\n|…", shown))
    middle = "".join(f"(?>.*?{piece})" for piece in others[:-1])
    return re.fullmatch(first + middle + "".join(f".*{last}" for last in others[-1:]), text, re.DOTALL) is not None


def beginning(paragraph):
    return re.split(r"[(=]", re.sub(r"(?m)^ *(\\\*|\(\*|#).*\n", "", paragraph))[0].strip()


def edited(old, verb, block):
    """Return a file's text after the reader has added the block, or has replaced paragraphs by it."""
    body, closing = re.fullmatch(r"(?s)(.*?)\n*(\n====+)?\n*", old).groups("")
    paragraphs = body.split("\n\n")
    for new in block.rstrip("\n").split("\n\n"):
        if verb == "Add":
            paragraphs.append(new)
        else:
            places = [place for place, one in enumerate(paragraphs) if beginning(one) == beginning(new)]
            assert len(places) == 1, f"{len(places)} paragraphs begin with {beginning(new)!r}"
            paragraphs[places[0]] = new
    return "\n\n".join(paragraphs) + closing + "\n"


@contextmanager
def shell(folder, outputs):
    """Yield a function that runs a command in one shell, and returns its exit code, its output and its folder."""
    environment = {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    environment = {name: value for name, value in environment.items() if not name.startswith("PYTEST_")}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(["bash"], cwd=folder, env=environment, text=True, start_new_session=True, **pipes) as bash:

        def run(command):
            output = outputs / str(len(list(outputs.iterdir())))  # a job in the background keeps writing to its own
            script = f'(exit $code)\n{{ {command}\n}} >"{output}" 2>&1 </dev/null\ncode=$?\necho "$code $PWD"'
            print(script, file=bash.stdin, flush=True)
            code, _, current = bash.stdout.readline().rstrip("\n").partition(" ")
            assert code, f"the shell ended at: {command}"
            printed = re.sub(r"(?m)^progress: .*\n", "", output.read_text(encoding="utf-8"))  # only on a slow machine
            return int(code), printed, Path(current)

        try:
            yield run
        finally:
            os.killpg(bash.pid, signal.SIGKILL)


def follow(page, scratch):
    """Save the files of a page, run its commands, and return how many there were."""
    folder, outputs = scratch / "work", scratch / "outputs"
    outputs.mkdir()
    folder.mkdir()
    if "docs/examples" in page:
        shutil.copytree(ROOT / "docs" / "examples", folder / "docs" / "examples")
    addresses = sorted(set(re.findall(r"127\.0\.0\.1:\d{4}\b", page)))
    free = dict(zip(addresses, free_addresses(len(addresses)), strict=True))
    count = 0
    with shell(folder, outputs) as run:
        for introduction, language, written in BLOCK.findall(page):
            block = re.sub(r"127\.0\.0\.1:\d{4}\b", lambda found: free[found[0]], written)
            sentence = re.split(r"(?<=[.?])\s+", introduction.strip())[-1]
            if language == "console":
                for command, _, shown in COMMAND.findall(block):
                    code, output, folder = run(command)
                    assert fits(shown, output), f"$ {command}\n{output}\nThe page shows:\n{shown}"
                    assert code == 0 or shown.strip("…\n "), f"$ {command}\n{output}\nexit code {code}"
                    count += 1
            elif named := re.search(r"`([\w./-]+\.\w+)`(?:\]\(.*\))?:$", sentence):
                file, verb = folder / named[1], sentence.split()[0]
                if "/" in named[1] and (ROOT / named[1]).is_file():
                    source = (ROOT / named[1]).read_text(encoding="utf-8")
                    assert fits(f"…\n{written}…\n", source), f"{named[1]} does not contain:\n{written}"
                else:
                    file.parent.mkdir(parents=True, exist_ok=True)
                    text = edited(file.read_text("utf-8"), verb, block) if verb in ("Add", "Replace") else block
                    file.write_text(text, encoding="utf-8")
                    # Python keeps stale bytecode after an edit of equal length within one second.
                    for bytecode in file.parent.glob(f"__pycache__/{file.stem}.*.pyc"):
                        bytecode.unlink()
    return count
