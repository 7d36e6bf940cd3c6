"""Compares today's API with that of the last release.

Each part is a module with a function `breaks(old, new)`, which yields one line for each break: `rust`, `c`, `cpp`,
`python` and `cli`. `__main__` runs them, and takes out the breaks that `releases.toml` accepts.
"""
