"""No interrupt is lost, whichever thread receives it and whatever Python is doing."""

from __future__ import annotations

import signal
import subprocess
import sys
import threading

import pytest
from comitia.checker.compiled.toolchain import build
from comitia.checker.compiled.toolchain.translation import Translation
from comitia.model.caching import CACHE_VARIABLE


@pytest.mark.parametrize("script", ["exec sleep 600", "trap '' TERM; exec sleep 600"])
@pytest.mark.parametrize("moment", ["while a compiler starts", "later, in another thread"])
def test_an_interrupt_ends_a_build_and_all_its_compilers(tmp_path, monkeypatch, moment, script):
    real, started = subprocess.Popen, []

    def start(command, **options):
        started.append(process := real(command, **options))
        if command[-1].endswith("specification_0.o"):
            if moment == "while a compiler starts":
                signal.raise_signal(signal.SIGINT)
            else:
                threading.Timer(0.05, signal.raise_signal, [signal.SIGINT]).start()
        return process

    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path))
    monkeypatch.setattr(subprocess, "Popen", start)
    monkeypatch.setattr(build, "GRACE_SECONDS", 0.01)
    with pytest.raises(KeyboardInterrupt):
        build.build(Translation("", (), (), ""), build.Compiler(("sh", "-c", script, "sh"), "endless"))
    assert started and all(process.wait(60) < 0 for process in started)
    assert not list(tmp_path.iterdir())


FINALISER = """
import signal, time
from comitia.checker import start

class Interrupting:
    def __del__(self):
        signal.raise_signal(signal.SIGTERM)

def main():
    Interrupting()
    time.sleep(60)

start._start("__main__", is_check=False)
"""


def test_an_interrupt_within_a_finaliser_stops_the_command():
    done = subprocess.run([sys.executable, "-c", FINALISER], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (143, "")
