"""The reference pages of the cores, the simulator and the services agree with the code."""

import ast
import re
from dataclasses import asdict

import pytest
from comitia.impl.raft import Config
from comitia.impl.simulator import violations

from ..guides import ROOT, follow_and_record

pytestmark = pytest.mark.slow

UNITS = {"": 1, "MiB": 2**20, "GiB": 2**30}


def read_page(name: str) -> str:
    return (ROOT / "docs/reference" / name).read_text(encoding="utf-8")


def parse_setting(cell: str) -> int:
    if cell in ("on", "off"):
        return cell == "on"
    number, _, unit = cell.partition(" ")
    return int(number.replace(",", "")) * UNITS[unit]


def test_the_table_of_rafts_config_has_each_field_with_its_defaults():
    section = read_page("cores.md").partition("### Raft's `Config`")[2].partition("\n#")[0]
    rows = re.findall(r"(?m)^\| `(\w+)` \| (.+?) \| (.+?) \|", section)
    assert {name: parse_setting(default) for name, default, _ in rows} == asdict(Config())
    assert {name: parse_setting(service) for name, _, service in rows} == asdict(Config.service())


def guarantees_in(source: str) -> set[str]:
    """Return the names that `source` passes to `Finding` or `over_budget`, directly or through a name."""
    names = set()
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Call(func=ast.Name("Finding" | "over_budget"), args=[ast.Constant(name), *_]):
                names.add(name)
            case ast.Call(func=ast.Name("over_budget"), args=[ast.Name(constant), *_]) if constant.isupper():
                names.add(getattr(violations, constant))
            case ast.Call(func=ast.Name("Finding")):
                assert ast.unparse(node.args[0]) == "oracle"
            case ast.Assign(targets=[ast.Name("oracle")]):
                names.update(part.value for part in ast.walk(node.value) if isinstance(part, ast.Constant))
    return names


def test_each_guarantee_that_a_simulation_can_report_is_explained():
    sources = [path.read_text(encoding="utf-8") for path in (ROOT / "impl/simulator").rglob("*.py")]
    reported = {name for source in sources for name in guarantees_in(source)}
    section = read_page("simulator.md").partition("## Guarantees")[2].partition("\n## ")[0]
    first_cells = "".join(re.findall(r"(?m)^\|[^|]*", section))
    assert "durability" in reported
    assert set(re.findall(r"`(.+?)`", first_cells)) == reported


@pytest.mark.full
@pytest.mark.parametrize("page", ["classes.md", "cluster.md", "services.md", "simulator.md"])
def test_the_examples_print_what_the_page_shows(page, tmp_path):
    follow_and_record([f"docs/reference/{page}"], tmp_path)
