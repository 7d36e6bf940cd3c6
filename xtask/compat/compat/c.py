"""Compares the C library with abidiff, compares its constants, and compiles the release's programs.

The debug information of the real library describes Rust's types, also those behind opaque pointers. So abidiff gets
libraries with empty functions, which are made from the headers. `tests/tests/c_abi/header.rs` tests that the real
library matches today's header.
"""

import re
from collections.abc import Iterator
from pathlib import Path

from clang.cindex import Cursor, CursorKind, TypeKind

from . import compiler
from .tools import failure, run
from .tree import Tree

_STANDARD = "-std=gnu11"
# The bits of abidiff's exit code that mean an error, and not a difference.
_ABIDIFF_FAILED = 0b11


class _Header:
    def __init__(self, tree: Tree) -> None:
        file = tree.root / "include/gocore_etcd.h"
        self.text = file.read_bytes()
        self.functions: list[Cursor] = []
        self.structs: dict[str, Cursor] = {}
        # The names that abidiff does not see, with the values of constants.
        self.names: dict[str, str] = {}
        for item in compiler.declarations(file, _STANDARD):
            match item.kind:
                case CursorKind.FUNCTION_DECL:
                    self.functions.append(item)
                case CursorKind.STRUCT_DECL if item.is_definition():
                    self.structs[item.spelling] = item
                    self.names |= {f"{item.spelling}.{each.spelling}": "" for each in item.type.get_fields()}
                case CursorKind.TYPEDEF_DECL:
                    self.names[item.spelling] = ""
                case CursorKind.ENUM_DECL:
                    self.names |= {each.spelling: str(each.enum_value) for each in item.get_children()}
                case CursorKind.MACRO_DEFINITION if item.spelling.startswith("GOCORE_ETCD_VERSION_"):
                    self.names[item.spelling] = ""  # each release has another value
                case CursorKind.MACRO_DEFINITION:
                    value = "".join(token.spelling for token in list(item.get_tokens())[1:])
                    # Zeros at the end of an initializer change nothing.
                    self.names[item.spelling] = re.sub(r"(,0|,NULL)+}$", "}", value)


def breaks(old: Tree, new: Tree) -> Iterator[str]:
    """Yield the breaks for compiled programs and for sources."""
    before, after = _Header(old), _Header(new)
    for name, value in before.names.items():
        if name not in after.names:
            yield f"{name} was removed"
        elif after.names[name] != value:
            yield f"{name} was {value}, and is {after.names[name]}"

    old_library = _library(before, [], new.output / "old.so")
    new_library = _library(after, list(_appended_fields(before, after)), new.output / "new.so")
    options = ["--no-default-suppression", "--no-added-syms", "--no-show-locs", "--fail-no-debug-info"]
    result = run("abidiff", *options, old_library, new_library, check=False)
    changes = re.findall(r"^  \[[CD]\] (.*(?:\n    .*)*)", result.stdout, re.MULTILINE)
    if result.returncode & _ABIDIFF_FAILED or (result.returncode and not changes):
        raise failure(result)
    yield from ("abidiff: " + " ".join(change.split()) for change in changes)

    command = ["cc", _STANDARD, "-pedantic-errors", "-pthread"]
    yield from compiler.errors(dict.fromkeys(compiler.programs(old, "*.c"), command), new)


def _appended_fields(old: _Header, new: _Header) -> Iterator[Cursor]:
    """Yield the fields that lie behind the released end of a struct with `struct_size`.

    abidiff does not get them. Its suppression for such fields would also hide other changes of their struct.
    """
    members = (field.type.get_canonical() for struct in old.structs.values() for field in struct.type.get_fields())
    embedded = {member.get_declaration().spelling for member in members if member.kind == TypeKind.RECORD}
    for name in (old.structs.keys() & new.structs.keys()) - embedded:
        if f"{name}.struct_size" in old.names:
            released_bits = 8 * old.structs[name].type.get_size()
            for field in new.structs[name].type.get_fields():
                if f"{name}.{field.spelling}" not in old.names and field.get_field_offsetof() >= released_bits:
                    yield field


def _library(header: _Header, omitted: list[Cursor], library: Path) -> Path:
    """Build a library with the functions of the header, and with a variable of each struct."""
    text = bytearray(header.text)
    for field in omitted:
        start, end = field.extent.start.offset, field.extent.end.offset + len(";")
        text[start:end] = b" " * (end - start)
    for function in header.functions:
        text += header.text[function.extent.start.offset : function.extent.end.offset] + b" {}\n"
    for name in header.structs:
        text += f"struct {name} a_{name};\n".encode()
    source = library.with_suffix(".c")
    source.write_bytes(text)
    run("cc", _STANDARD, "-w", "-g", "-shared", "-fPIC", source, "-o", library)
    return library
