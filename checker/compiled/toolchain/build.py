"""From C++ text to an executable: which compiler, which flags, and a cache by content.

Most of the time that a check takes before it searches passes here. What makes that shorter (headers that were compiled
before, another linker) is left out where it fails.
"""

from __future__ import annotations

import importlib.util
import os
import shlex
import shutil
import signal
import subprocess
import sys
from _blake2 import blake2b  # importing it through hashlib loads OpenSSL
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import cache
from itertools import chain
from pathlib import Path
from threading import Lock

from ....model.caching import cache_folders, write_whole
from ....model.structs import Struct, field, replace
from ...workers import processors
from .cache import PROGRAM, Make, find_in, find_or_make, make_in
from .translation import HEADERS, Translation

RUNTIME = Path(__file__).parent.parent / "runtime"
RUNTIME_UNITS = tuple(sorted(RUNTIME.glob("unit_*.cpp")))
"""The part of the runtime that is the same for every specification, in units that compile side by side."""
PREBUILT = Path(__file__).parent.parent / "prebuilt"
"""Holds these units as they were compiled when the package was built. Only the same compiler and flags use them."""
RUNTIME_OBJECT = ".runtime.o"
FLAGS = ("-std=c++17", "-pthread", "-fno-strict-aliasing", "-ftls-model=local-exec", "-w", "-pipe")
RUNTIME_OPTIMISATION = "-O2"
SPECIFICATION_OPTIMISATION = "-O1 -finline-limit=20"
"""What is compiled for each check, with small functions of the runtime as calls: g++ takes a third of the time that -O2
takes it. With -O1 alone a search is some 15 % faster, and compiling takes most of a second longer.
"""
SPARED_PASSES = (
    "-fno-tree-pta",
    "-fno-tree-dce",
    "-fno-tree-ccp",
    "-fno-dse",
    "-fno-dce",
    "-fno-move-loop-invariants",
    "-fno-if-conversion",
    "-fno-if-conversion2",
    "-fno-cprop-registers",
    "-fno-tree-fre",
    "-fno-tree-dse",
    "-fno-tree-sink",
    "-fno-tree-loop-optimize",
    "-fno-tree-slsr",
    "-fno-tree-reassoc",
    "-fno-forward-propagate",
    "-fira-region=one",
    "-fno-ipa-reference",
    "-fno-ipa-pure-const",
    "-fno-ipa-modref",
    "-fno-tree-copy-prop",
    "-fno-tree-ch",
    "-fno-compare-elim",
    "-fstack-reuse=none",
)
"""Passes of -O1 that take g++ 12 about a third of its time, and gain little in generated code."""
FLAGS_VARIABLE = "COMITIA_CXXFLAGS"
COMPILERS = ("c++", "g++", "clang++")
COMPILED_HEADER = ".hpp.gch"
GRACE_SECONDS = 2.0
"""How long a compiler may take to end when it is asked to."""
GNU = "Free Software Foundation"
"""What g++ says with its version."""
LINKERS = ("mold", "lld", "gold")
"""Those that take a fifth of the time of the usual one of GNU, which is slow to read the standard library."""
SPARED_LINKING = ("-fno-use-linker-plugin", "-Wl,--build-id=none")


class CompilerMissing(Exception):
    """No C++ compiler was found; the message says what to install."""


class CompilationFailed(Exception):
    """The compiler refused what was generated, or failed; the message is what it said."""


def told_in_a_line(failure: Exception) -> str:
    """The line that tells the error: before it compilers tell from where a file was included."""
    lines = str(failure).splitlines() or [""]
    return next((line for line in lines if "error:" in line), lines[0])


class Jobs:
    """Compilers while they run, each in a session of its own with the processes that it starts."""

    def __init__(self) -> None:
        self._running: list[subprocess.Popen[str]] = []
        self._parts: list[Jobs] = []
        self._is_over = False
        # Whatever is started is seen by `stop`, or starts after it.
        self._lock = Lock()

    def part(self) -> Jobs:
        """Some of them, which may be stopped without the others."""
        part = Jobs()
        self._parts.append(part)
        if self._is_over:
            part.stop()
        return part

    def start(self, command: Sequence[str]) -> subprocess.Popen[str]:
        """Raises CompilationFailed after `stop`."""
        with self._lock:
            if self._is_over:
                raise CompilationFailed("the compiler was stopped")
            process = subprocess.Popen(
                command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, start_new_session=True
            )
            self._running.append(process)
        return process

    def stop(self) -> None:
        """End all of them, and start no more."""
        with self._lock:
            self._is_over = True
        for part in self._parts:
            part.stop()
        for process in self._running:
            _signal_all(process, signal.SIGTERM)


def _end(process: subprocess.Popen[str]) -> None:
    """End a compiler, which removes its temporary files if it is given the time."""
    _signal_all(process, signal.SIGTERM)
    try:
        process.communicate(timeout=GRACE_SECONDS)
    except subprocess.TimeoutExpired:
        _signal_all(process, signal.SIGKILL)
        process.communicate()


def _signal_all(process: subprocess.Popen[str], number: signal.Signals) -> None:
    """Send a signal to a compiler that runs, and to the processes that it has started."""
    if process.poll() is None:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, number)


class Compiler(Struct, eq=True):
    command: tuple[str, ...]
    version: str
    is_gnu: bool = False
    jobs: Jobs = field(default_factory=Jobs)

    def flags(self, optimisation: str) -> tuple[str, ...]:
        """Those for speed may be chosen by the user."""
        return (*FLAGS, *shlex.split(os.environ.get(FLAGS_VARIABLE, optimisation)))

    @property
    def sparing(self) -> tuple[str, ...]:
        """Flags for a specification by which it is compiled sooner, where the user has not chosen those for speed."""
        return SPARED_PASSES if self.is_gnu and FLAGS_VARIABLE not in os.environ else ()


def find_compiler() -> Compiler:
    """$CXX, c++, g++, clang++, or that of the `ziglang` wheel. Raises CompilerMissing."""
    candidates: list[tuple[str, ...]] = []
    chosen = os.environ.get("CXX")
    if chosen:
        candidates.append(tuple(shlex.split(chosen)))
    candidates += [(found,) for name in COMPILERS if (found := shutil.which(name))]
    if importlib.util.find_spec("ziglang") is not None:
        candidates.append((sys.executable, "-m", "ziglang", "c++"))
    for command in candidates:
        said = _version(command)
        if said is not None:
            return Compiler(command, said.partition("\n")[0], GNU in said)
    raise CompilerMissing(
        "no C++ compiler was found: install g++ or clang++, name one in $CXX, or `pip install comitia[native]`"
    )


def _version(command: tuple[str, ...]) -> str | None:
    try:
        shown = subprocess.run([*command, "--version"], capture_output=True, text=True, check=True, timeout=120)
    except (OSError, subprocess.SubprocessError):
        return None
    return shown.stdout


def build(translation: Translation, compiler: Compiler | None = None) -> Path:
    """The executable of a specification, compiled unless the cache has it.

    Raises CompilerMissing, CompilationFailed, and OSError where there is no folder for it.
    """
    compiler = compiler or find_compiler()
    key = _digest(compiler, SPECIFICATION_OPTIMISATION, *compiler.sparing, translation.text)
    return find_or_make(
        key, PROGRAM, lambda place, folder: _compile_parts(compiler, translation.parts(processors()), folder, place)
    )


def ending(status: int) -> str:
    """How a process ended that said nothing of it."""
    if status < 0:
        try:
            return f"it was ended by {signal.Signals(-status).name}"
        except ValueError:
            return f"it was ended by signal {-status}"
    return f"it ended with status {status}"


def _compile_parts(compiler: Compiler, parts: Sequence[str], folder: Path, place: Path) -> None:
    commands: list[list[str]] = []
    objects: list[str] = []
    for index, text in enumerate(parts):
        source = folder / f"specification_{index}.cpp"
        source.write_text(text, encoding="utf-8")
        objects.append(str(source.with_suffix(".o")))
        commands.append(["-I", str(RUNTIME), "-c", str(source), "-o", objects[-1]])
    with _runtime_meanwhile(compiler) as runtime:
        _compile_sooner(compiler, [*compiler.sparing, *_headers(compiler)], *commands)
        objects = [*map(str, runtime()), *objects]
    # Of functions that both have, the linker takes the first: those of the runtime are the faster ones.
    _compile_sooner(compiler, _linker(compiler), [*objects, "-o", str(place)])


@contextmanager
def _runtime_meanwhile(compiler: Compiler) -> Iterator[Callable[[], list[Path]]]:
    """Gives a function that waits for the runtime, which is compiled meanwhile if it is missing."""
    found = _compiled_runtime(compiler)
    if found is not None:
        yield lambda: found
        return
    from concurrent.futures import ThreadPoolExecutor  # slow to import

    beside = replace(compiler, jobs=compiler.jobs.part())
    with ThreadPoolExecutor(1) as pool:
        try:
            yield pool.submit(runtime_objects, beside).result
        except BaseException:
            beside.jobs.stop()
            raise


def _headers(compiler: Compiler) -> list[str]:
    """What makes the compiler read the headers of the runtime as it left them when it compiled them before.

    g++ takes what lies beside a header for it, if it is of this very compiler with these very flags.
    """
    if not compiler.is_gnu:
        return []
    key = _digest(compiler, SPECIFICATION_OPTIMISATION, *compiler.sparing, HEADERS)

    def make(made: Path, folder: Path) -> None:
        header = folder / "runtime.hpp"
        header.write_text(HEADERS, encoding="utf-8")
        command = [*compiler.sparing, "-I", str(RUNTIME), "-x", "c++-header", str(header), "-o", str(made)]
        _compile(compiler, SPECIFICATION_OPTIMISATION, command)

    try:
        header = find_or_make(key, COMPILED_HEADER, make).with_suffix("")
    except CompilationFailed:
        return []
    if not header.exists() or header.read_text("utf-8") != HEADERS:
        write_whole(header, HEADERS.encode())
    return ["-include", str(header)]


def _linker(compiler: Compiler) -> list[str]:
    """The choice of a linker, if the user has made none and there is another than the usual one."""
    chosen = any(flag.startswith("-fuse-ld") for flag in compiler.flags(SPECIFICATION_OPTIMISATION))
    found = [name for name in LINKERS if compiler.is_gnu and not chosen and shutil.which(f"ld.{name}")]
    return [f"-fuse-ld={found[0]}", *SPARED_LINKING] if found else []


def runtime_objects(compiler: Compiler) -> list[Path]:
    """The compiled units of the runtime: from the package, from the cache, or compiled now."""
    return _runtime_units(
        compiler, lambda key, make: find_in(PREBUILT, key, RUNTIME_OBJECT) or find_or_make(key, RUNTIME_OBJECT, make)
    )


def has_runtime(compiler: Compiler) -> bool:
    """Whether the runtime is compiled already, so that a build is short."""
    return _compiled_runtime(compiler) is not None


def _compiled_runtime(compiler: Compiler) -> list[Path] | None:
    objects: list[Path] = []
    for unit in RUNTIME_UNITS:
        key = _runtime_key(compiler, unit)
        found = next(
            filter(None, (find_in(one, key, RUNTIME_OBJECT) for one in chain([PREBUILT], cache_folders()))), None
        )
        if found is None:
            return None
        objects.append(found)
    return objects


def _runtime_key(compiler: Compiler, unit: Path) -> str:
    return _digest(compiler, RUNTIME_OPTIMISATION, unit.name)


def prebuild() -> None:
    """Compile the runtime into the package. Without a working compiler, the first large check does it instead."""
    shutil.rmtree(PREBUILT, ignore_errors=True)
    PREBUILT.mkdir()
    try:
        _runtime_units(find_compiler(), lambda key, make: make_in(PREBUILT, key, RUNTIME_OBJECT, make))
    except (CompilerMissing, CompilationFailed) as failure:
        print(f"warning: the runtime is not precompiled: {told_in_a_line(failure)}", file=sys.stderr)


def _runtime_units(compiler: Compiler, obtain: Callable[[str, Make], Path]) -> list[Path]:
    from concurrent.futures import ThreadPoolExecutor

    def compiled(unit: Path) -> Path:
        return obtain(
            _runtime_key(compiler, unit),
            lambda place, _folder: _compile(compiler, RUNTIME_OPTIMISATION, ["-c", str(unit), "-o", str(place)]),
        )

    with ThreadPoolExecutor(len(RUNTIME_UNITS)) as pool:
        return list(pool.map(compiled, RUNTIME_UNITS))


@cache
def runtime_digest() -> str:
    """Of the sources of the runtime."""
    digest = blake2b()
    for path in sorted(os.path.join(folder, name) for folder, _, names in os.walk(RUNTIME) for name in names):
        with open(path, "rb", buffering=0) as file:
            digest.update(file.read())
    return digest.hexdigest()


def _digest(compiler: Compiler, optimisation: str, *texts: str) -> str:
    """Tells apart what differs in anything that a compiler makes a file of, or for."""
    tools = (_machine(), *compiler.command, compiler.version, *compiler.flags(optimisation))
    whole = "\0".join((*tools, runtime_digest(), *texts))
    return blake2b(whole.encode()).hexdigest()[:32]


@cache
def _machine() -> str:
    """The processor and the C library: compilers of several machines, which may share a cache, say the same of
    themselves."""
    try:
        library = os.confstr("CS_GNU_LIBC_VERSION")
    except (ValueError, OSError):  # another library
        library = None
    return f"{sys.platform} {os.uname().machine} {library}"


def _compile_sooner(compiler: Compiler, hasty: Sequence[str], *commands: Sequence[str]) -> None:
    """`_compile` of a specification with arguments that only save time: without them where it fails."""
    try:
        _compile(compiler, SPECIFICATION_OPTIMISATION, *([*hasty, *arguments] for arguments in commands))
    except CompilationFailed:
        if not hasty:
            raise
        _compile(compiler, SPECIFICATION_OPTIMISATION, *commands)


def _compile(compiler: Compiler, optimisation: str, *commands: Sequence[str]) -> None:
    """Runs the compiler once for each command line, side by side."""
    started: list[subprocess.Popen[str]] = []
    try:
        for arguments in commands:
            command = [*compiler.command, *compiler.flags(optimisation), *arguments]
            started.append(compiler.jobs.start(command))
        for process in started:
            _, said = process.communicate()
            if process.returncode != 0:
                raise CompilationFailed(said.strip() or ending(process.returncode))
    except OSError as error:
        raise CompilationFailed(str(error)) from error
    finally:
        for process in started:
            if process.poll() is None:
                _end(process)
