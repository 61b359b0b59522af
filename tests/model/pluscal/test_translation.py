"""Tests the translator on generated algorithms, against results of the official one."""

import pytest
from comitia.model.diagnostics import SpecError
from comitia.model.pluscal.algorithm import find_algorithm
from comitia.model.pluscal.checksums import algorithm_checksum
from comitia.model.pluscal.modules import translate
from comitia.model.pluscal.options import read_options
from comitia.model.source import Source

from .generator import generate

FIRST_SEED = 5000
CHECKSUMS = """
aec8bcf7 - 15e3b88b 65c265e7 rejected 3b13b88d 1bc1f760 c4cf1a5d 3c84e5a3 1f8351c8 848ec484 rejected 93647334
e48a2441 77922ea9 8ceea48c rejected c6058eec 37730940 3ecadc49 a7315b5a rejected 7c28162a 98dbb4e1 rejected rejected
rejected rejected rejected 7c28162a aaf78d34 rejected e2606cc9 91e4df2d 4a4263a 41de0c3f d3d9c76a c25b1d2f 76d02037
7c28162a d26fca66 - bc266724 da2eb6e0 644b7ae5 c94a039b 9b8879f0 rejected 644d0dbc 7c28162a 4131cb2c rejected
rejected 5028e01f rejected rejected 86bf7240 597aaa23 dcc3237b rejected
""".split()  # noqa: SIM905
"""The result of pcal.trans 1.12 for each seed: the checksum of its syntax tree, or - if its translation is invalid."""


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "expected"), [one for one in enumerate(CHECKSUMS, FIRST_SEED) if one[1] != "-"])
def test_the_checksum_is_the_official_one(seed, expected):
    source = Source("Main.tla", generate(seed))
    try:
        found = algorithm_checksum(translate(source, find_algorithm(source), read_options(source))[0])
    except SpecError:
        found = "rejected"
    assert found == expected


@pytest.mark.parametrize("gap", [" \\* second attempt\n", " (* a (* nested *) one *) ", "(**)", "\n\n"])
def test_comments_may_stand_in_the_header(gap):
    header = find_algorithm(Source("M.tla", f"(* --fair{gap}algorithm{gap}Counter begin skip end algorithm *)"))
    assert header["name"] == "Counter" and header["fair"]
