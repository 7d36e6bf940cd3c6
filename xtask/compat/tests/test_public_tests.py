"""Which of a release's Python tests are run on today's wheel."""

import ast

from compat.public_tests import without_private_names

PUBLIC = """
def test_public(client): assert Client.__name__, os._exit
class Helper:
    def get(self): return self._value
"""
PRIVATE = """
from gocore_etcd._internal import pool as threads
PROGRAM = "from gocore_etcd import Client, _native"
def test_fixture(full_pool): pass
def full_pool(): return threads.Pool()
def test_attribute(client): assert client._handle
def test_import(): assert _native
def test_program(script): script.run(PROGRAM)
"""


def test_only_what_depends_on_a_private_name_is_removed() -> None:
    kept = without_private_names("from gocore_etcd import Client, _native" + PRIVATE + PUBLIC)
    assert kept == ast.unparse(ast.parse("from gocore_etcd import Client" + PUBLIC))


def test_a_test_that_lists_its_module_is_kept_only_with_the_whole_module() -> None:
    listing = "def test_listing(): assert 'test_other' in globals()\n"
    assert "test_listing" in without_private_names(listing + "def test_other(client): client.close()")
    assert without_private_names(listing + "def test_other(client): client._handle") == ""
