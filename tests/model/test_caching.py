"""Tests the location of the disk cache, and that cached parser tables and syntax trees do not change results."""

from __future__ import annotations

from pathlib import Path

import pytest
from comitia.model.caching import CACHE_VARIABLE, cache_folder
from comitia.model.source import Source
from comitia.model.syntax import lalr, parser, tree, tree_cache
from comitia.model.syntax.parser import parse_module
from comitia.model.syntax.tree_cache import module_of

MODULE = "---- MODULE M ----\nA == \\A x \\in {1, 2} : x > 0\n====\n"


SOURCE = Source("M", MODULE)


def parsed() -> str:
    lalr.parser.cache_clear()
    return repr(parse_module(SOURCE))


def test_the_environment_variable_sets_the_folder(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "mine"))
    assert cache_folder() == tmp_path / "mine"


def test_the_default_folder_is_the_user_cache(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.delenv(CACHE_VARIABLE)
    monkeypatch.setattr("sys.platform", "linux")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    assert cache_folder() == tmp_path / "comitia"


def test_parser_tables_are_cached(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "new"))
    first = parsed()
    (entry,) = (tmp_path / "new").iterdir()
    written = entry.stat().st_mtime_ns
    assert parsed() == first
    assert entry.stat().st_mtime_ns == written


@pytest.mark.slow
@pytest.mark.parametrize("corrupt", [b"", b"nonsense\n", None])
def test_corrupt_parser_tables_are_regenerated(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, corrupt: bytes | None
) -> None:
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path))
    first = parsed()
    (entry,) = tmp_path.iterdir()
    entry.write_bytes(entry.read_bytes()[:-100] if corrupt is None else corrupt)
    assert parsed() == first


def test_parsing_works_if_the_cache_folder_is_unusable(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    file = tmp_path / "file"
    file.write_text("")
    monkeypatch.setenv(CACHE_VARIABLE, str(file / "below"))
    assert "Quantifier" in parsed()


# --- modules ---------------------------------------------------------------------------------------------------------


def written(path: Path, text: str = MODULE) -> Source:
    path.write_text(text)
    return Source(path.name, text, path)


def test_a_cached_tree_keeps_its_spans(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "cache"))
    source = written(tmp_path / "M.tla")
    first = module_of(source, "M")
    parses = record_parses(monkeypatch)
    again = module_of(source, "M")
    assert not parses
    assert repr(again) == repr(first) == repr(parse_module(source))
    assert again.units[0].span.source is source


@pytest.mark.parametrize("change", ["text", "path", "name", "parser"])
def test_any_change_invalidates_a_cached_tree(monkeypatch: pytest.MonkeyPatch, tmp_path: Path, change: str) -> None:
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "cache"))
    module_of(written(tmp_path / "M.tla"), "M")
    parses = record_parses(monkeypatch)
    text = MODULE.replace("x > 0", "x > 1") if change == "text" else MODULE
    source = written(tmp_path / ("N.tla" if change == "path" else "M.tla"), text)
    if change == "parser":
        monkeypatch.setattr(tree_cache, "_version", lambda: "another")
    module = module_of(source, "Inner" if change == "name" else "M")
    assert len(parses) == 1
    assert repr(module) == repr(parse_module(source))


def test_a_corrupt_tree_is_regenerated(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "cache"))
    source = written(tmp_path / "M.tla")
    module_of(source, "M")
    (file,) = (tmp_path / "cache").glob("tree-*")
    data = file.read_bytes()
    for corrupt in (b"", data[:-1], data[:-9] + b"12345678" + data[-1:], b"\0" * len(data)):
        file.write_bytes(corrupt)
        assert repr(module_of(source, "M")) == repr(parse_module(source))
        assert file.read_bytes() == data


def test_a_tree_too_deep_to_pickle_is_still_parsed(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv(CACHE_VARIABLE, str(tmp_path / "cache"))
    deep = MODULE.replace("x > 0", "~" * 400 + "(x > 0)")
    assert isinstance(module_of(written(tmp_path / "M.tla", deep), "M"), tree.Module)


def record_parses(monkeypatch: pytest.MonkeyPatch) -> list[Source]:
    """Return a list that collects every source that is parsed from now on."""
    parsed: list[Source] = []

    def parse(source: Source) -> tree.Module:
        parsed.append(source)
        return parse_module(source)

    monkeypatch.setattr(parser, "parse_module", parse)
    return parsed
