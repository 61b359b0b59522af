"""Tests output files: regular files are replaced atomically, and links, pipes and devices are written in place."""

from __future__ import annotations

import os
import stat
import subprocess
import sys
from pathlib import Path
from threading import Thread

import pytest
from comitia.model.writing import is_source, open_growing_output, open_output, require_writable, write_lines, write_text


def test_a_regular_file_is_replaced_atomically(tmp_path: Path) -> None:
    file = tmp_path / "out.txt"
    file.write_text("old")
    file.chmod(0o640)
    with pytest.raises(ZeroDivisionError), open_output(file) as stream:
        stream.write(b"half")
        raise ZeroDivisionError
    assert file.read_text() == "old"
    write_text(file, ["new, ", "\u6f22 \ud800"])
    assert file.read_bytes() == "new, \u6f22 \\ud800".encode()
    assert stat.S_IMODE(file.stat().st_mode) == 0o640
    assert list(tmp_path.iterdir()) == [file]


def test_no_output_replaces_a_source(tmp_path: Path) -> None:
    file = tmp_path / "Mine.tla"
    file.write_text("own")
    for write in (write_text, write_lines):
        with pytest.raises(FileExistsError):
            write(file, ["new"])
    with pytest.raises(FileExistsError), open_growing_output(file):
        pass
    assert file.read_text() == "own"


def test_a_file_that_cannot_be_renamed_over_is_overwritten(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise OSError("it is a mount point")

    file = tmp_path / "out.txt"
    file.write_text("old")
    monkeypatch.setattr(Path, "replace", refuse)
    write_text(file, ["new"])
    with pytest.raises(OSError, match="mount point"):
        write_text(tmp_path / "missing.txt", ["new"])
    assert (file.read_text(), list(tmp_path.iterdir())) == ("new", [file])


def test_a_link_is_written_through(tmp_path: Path) -> None:
    (tmp_path / "folder").mkdir()
    real, link = tmp_path / "folder" / "real.txt", tmp_path / "link.txt"
    link.symlink_to("folder/real.txt")
    for text in ("first", "second"):  # the link's target does not exist during the first write
        require_writable(link)
        write_text(link, [text])
        assert link.is_symlink() and real.read_text() == text


def test_a_pipe_is_written_to(tmp_path: Path) -> None:
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    require_writable(pipe)
    writer = Thread(target=write_text, args=(pipe, ["through the pipe"]))
    writer.start()
    assert pipe.read_text() == "through the pipe"
    writer.join()
    assert pipe.is_fifo()


def test_a_device_is_written_to(tmp_path: Path) -> None:
    device = tmp_path / "null"
    try:
        os.mknod(device, stat.S_IFCHR | 0o666, os.makedev(1, 3))
        device.open("wb").close()
    except OSError:
        pytest.skip("this user may not make devices")
    require_writable(device)
    write_text(device, ["gone"])
    assert device.is_char_device()


def test_standard_output_stays_in_order(tmp_path: Path) -> None:
    """Writing to a file that is really standard output keeps the text in order with what `print` writes.

    The test tries two such paths: a link to standard output, and the file to which standard output is redirected.
    """
    link, out = tmp_path / "stdout", tmp_path / "out.txt"
    link.symlink_to("/dev/fd/1")
    program = (
        "import sys; from pathlib import Path; from comitia.model.writing import write_text\n"
        "print('before'); write_text(Path(sys.argv[1]), ['between\\n']); print('after')"
    )
    for name in (link, out):
        with out.open("w") as stream:
            subprocess.run([sys.executable, "-c", program, str(name)], stdout=stream, check=True)
        assert out.read_text() == "before\nbetween\nafter\n"
    assert link.is_symlink()


def test_unwritable_paths_are_detected_in_advance(tmp_path: Path) -> None:
    (tmp_path / "loop").symlink_to("loop")
    for name in ("", "missing/out.txt", "x" * 300, "loop"):
        with pytest.raises(OSError):
            require_writable(tmp_path / name)
    require_writable(tmp_path / ("x" * 250))
    write_text(tmp_path / ("x" * 250), ["a long name"])
    assert sorted(os.listdir(tmp_path)) == ["loop", "x" * 250]


def test_a_growing_output_survives_a_failure(tmp_path: Path) -> None:
    file = tmp_path / "out.txt"
    file.write_text("own")
    with pytest.raises(ZeroDivisionError), open_growing_output(file) as stream:
        stream.write(b"half")
        raise ZeroDivisionError
    assert file.read_text() == "half"


@pytest.mark.parametrize("is_private", [False, True])
def test_a_private_output_is_never_readable_by_others(tmp_path: Path, is_private: bool) -> None:
    file = tmp_path / "out.txt"
    file.touch()
    file.chmod(0o644)
    with open_output(file, is_private=is_private) as stream:
        assert stat.S_IMODE(os.fstat(stream.fileno()).st_mode) == 0o600
    assert stat.S_IMODE(file.stat().st_mode) == (0o600 if is_private else 0o644)


@pytest.mark.parametrize("suffix", ["tla", "cfg", "checkpoint", "toml", "py", "launch", "pem", "key", "TLA", "json"])
def test_an_existing_source_is_recognised_also_behind_a_link(tmp_path: Path, suffix: str) -> None:
    file, link = tmp_path / f"a.{suffix}", tmp_path / "link"
    link.symlink_to(file)
    assert not is_source(file)
    file.touch()
    assert is_source(file) == is_source(link) == (suffix != "json")
