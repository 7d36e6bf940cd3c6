"""Compiles the release's C++ examples and tests with today's headers, and compares the public types."""

from collections.abc import Iterator
from pathlib import Path

from . import compiler, cpp_types
from .tools import run
from .tree import Tree

_COMPILER = ["c++", "-std=c++17"]
# The programs that their tests compile in another way. They cannot use the precompiled header.
_FLAGS = {
    "no_exceptions.cpp": ["-fno-exceptions"],
    "asio.cpp": ["-std=gnu++20"],
    "options.cpp": ["-std=gnu++20"],
    "formats.cpp": ["-DFMT_HEADER_ONLY"],
}


def breaks(old: Tree, new: Tree) -> Iterator[str]:
    """Yield the changes of types, and the errors of the compiler."""
    yield from cpp_types.breaks(old, new)
    precompiled = ["-include", str(_precompiled_header(new))]
    files = compiler.programs(old, "*.cpp")
    yield from compiler.errors({file: _COMPILER + _FLAGS.get(file.name, precompiled) for file in files}, new)


def _precompiled_header(tree: Tree) -> Path:
    header, compiled = tree.output / "all.hpp", tree.output / "all.hpp.gch"
    if not compiled.exists():
        header.write_text("#include <gocore_etcd.hpp>\n")
        run(*_COMPILER, f"-I{tree.root}/include", header, "-o", compiled)
    return header
