"""Reduces a module of tests to those of the public API. Private names may change in any version."""

import ast
import re

# It is searched in the text, because tests also have programs in strings. `os._exit` and `sys._getframe` are not ours.
_PRIVATE = re.compile(r"(?<!\bself)(?<!\bos)(?<!\bsys)\._[a-zA-Z]|from gocore_etcd\S* import (\w+, )*_[a-zA-Z]")


def without_private_names(source: str) -> str:
    """Remove each statement of the module that uses a private name, itself or through a helper or a fixture."""
    kept = [each for statement in ast.parse(source).body for each in _with_one_import_each(statement)]
    removed = [statement for statement in kept if _PRIVATE.search(ast.unparse(statement))]
    while removed:
        kept = [statement for statement in kept if statement not in removed]
        # Code that calls `globals` uses every name of its module.
        names = {name for statement in removed for name in _defined(statement)} | {"globals"}
        removed = [statement for statement in kept if names & _used(statement)]
    return ast.unparse(ast.Module(kept, []))


def _with_one_import_each(statement: ast.stmt) -> list[ast.stmt]:
    if isinstance(statement, ast.ImportFrom):
        return [ast.ImportFrom(statement.module, [name], statement.level) for name in statement.names]
    return [statement]


def _defined(statement: ast.stmt) -> set[str]:
    if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return {statement.name}
    if isinstance(statement, ast.Import | ast.ImportFrom):
        return {name.asname or name.name for name in statement.names}
    if isinstance(statement, ast.Assign):
        return {name for target in statement.targets for name in _used(target)}
    return _used(statement.target) if isinstance(statement, ast.AnnAssign) else set()


def _used(code: ast.AST) -> set[str]:
    """Return the names in the code. Parameters count, because they name fixtures."""
    nodes = (node for node in ast.walk(code) if isinstance(node, ast.Name | ast.arg))
    return {node.id if isinstance(node, ast.Name) else node.arg for node in nodes}
