"""Reads headers with libclang, and compiles a release's programs in C and C++."""

import os
import re
import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clang.cindex import Cursor, Diagnostic, Index, TranslationUnit

from .tools import NotCheckedError, failure, run
from .tree import Tree

# How programs include other libraries, and the names of these for pkg-config and in Debian.
_LIBRARIES = [
    ("<grpcpp/", "grpc++", "libgrpc++-dev"),
    ("<asio.hpp>", "asio", "libasio-dev"),
    ("<fmt/", "fmt", "libfmt-dev"),
    ("<uv.h>", "libuv", "libuv1-dev"),
]


def declarations(header: Path, standard: str) -> list[Cursor]:
    """Return the declarations and macros at the top level of a header, without those of the system's headers."""
    # libclang comes without the compiler's own headers, such as stddef.h.
    builtin = run("cc", "-print-file-name=include").stdout.strip()
    options = TranslationUnit.PARSE_SKIP_FUNCTION_BODIES | TranslationUnit.PARSE_DETAILED_PROCESSING_RECORD
    unit = Index.create().parse(str(header), [standard, f"-I{header.parent}", "-isystem", builtin], options=options)

    def is_ours(item: Cursor | Diagnostic) -> bool:
        return str(item.location.file).startswith(str(header.parent))

    for problem in unit.diagnostics:
        # A standard library that is newer than libclang may have errors. They do not change our declarations.
        if problem.severity >= (Diagnostic.Error if is_ours(problem) else Diagnostic.Fatal):
            raise NotCheckedError(str(problem))
    return list(filter(is_ours, unit.cursor.get_children()))


def programs(tree: Tree, pattern: str) -> list[Path]:
    """Return the examples and tests with such a name, without those that need a missing library."""
    found = [file for folder in ("examples", "tests") for file in (tree.root / folder).rglob(pattern)]
    if not found:
        raise NotCheckedError(f"{tree.root} has no example or test named {pattern}")
    return list(filter(_has_dependencies, found))


def _has_dependencies(file: Path) -> bool:
    for include, library, package in _LIBRARIES:
        if include in file.read_text() and not _is_installed(library):
            message = f"{file.name} needs {library} (Debian: apt install {package} pkg-config)"
            if os.environ.get("CI") == "true":
                raise NotCheckedError(message)
            print(f"not compiled: {message}")
            return False
    return True


def _is_installed(library: str) -> bool:
    if library == "asio":  # Debian 12 has no file for pkg-config
        return Path("/usr/include/asio.hpp").exists()
    return bool(shutil.which("pkg-config")) and not run("pkg-config", "--exists", library, check=False).returncode


def errors(commands: dict[Path, list[str]], headers: Tree) -> Iterator[str]:
    """Compile each file with its command and these headers, and yield the compiler's errors."""

    def compile_file(file: Path) -> list[str]:
        result = run(*commands[file], "-fsyntax-only", f"-I{headers.root}/include", file, check=False)
        found = re.findall(r"([^/\s]+:\d+):\d+: (?:fatal )?error: (.*)", result.stderr)
        if result.returncode and not found:
            raise failure(result)
        return [f"{file.parent.name}/{file.name} does not compile: {place}: {text}" for place, text in found]

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for lines in pool.map(compile_file, commands):
            yield from lines
