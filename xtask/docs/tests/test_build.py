"""The conversions and checks of the site's build, with small sources."""

import textwrap

import pytest
from mkdocs.exceptions import PluginError

from manual_site import c, capabilities, command_line, cpp, github, links, python
from manual_site.reference import Reference


@pytest.fixture
def write(tmp_path):
    def write(name, text):
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(textwrap.dedent(text).lstrip())
        return path

    return write


def test_a_c_function_needs_a_comment(write):
    header = """
        /* Title */

        /* ==============
         * Lock
         *
         * Locks.
         */

        /* Takes a <lock> like gocore_etcd_other. Threads: any. */
        int gocore_etcd_take(void);
        int gocore_etcd_other(void);
    """
    reference = c.read(write("a.h", header))
    assert reference.undocumented == ["gocore_etcd_other"]
    assert "Takes a &lt;lock> like `gocore_etcd_other`{.ref}.\n\n**Threads:** any." in reference.pages["lock.md"][1]


def test_a_c_function_links_to_the_section_of_the_opening_comment_that_it_names(write):
    header = """
        /* Title */

        /* ==============
         * Lock
         *
         * Locks.
         */

        /* Takes a lock. See CALLS WITH
         * A CALLBACK.
         */
        int gocore_etcd_take_async(void);
    """
    page = c.read(write("a.h", header)).pages["lock.md"][1]
    assert "See [Calls with a callback](index.md#calls-with-a-callback)." in page


def test_a_further_c_header_adds_its_public_macros_to_a_topic(write):
    section = "/* Title */\n\n/* ==============\n * {}\n *\n * Locks.\n */\n\n"
    macros = "/* Takes one. */\n#define TAKE(name) TAKE_(name, 1)\n\n#define TAKE_(name, count) count\n"
    reference = c.read(write("a.h", section.format("Lock")), write("b.h", section.format("Lock: macros") + macros))
    assert (reference.items, reference.undocumented) == ({"TAKE": "lock.md"}, [])
    assert "```c\n#define TAKE(name)\n```\n\nTakes one." in reference.pages["lock.md"][1]


def test_cpp_overloads_share_one_text_and_a_function_without_any_is_reported(write):
    header = """
        // Title
        #define BEGIN namespace gocore::etcd { inline namespace v1_2 {
        BEGIN
        namespace detail { class Error {}; int hidden(); }
        using detail::Error;
        /// Locks.
        template <typename Client> class WithLocks {
        public:
            /// Waits for a lock.
            bool lock(Error &error) const noexcept { return true; }
            bool lock_async(Error &error) const noexcept { return true; }
            // No documentation.
            void lock() const {}
            void bare() const {}
        private:
            void secret() const {}
        };
        /// A client.
        class Client : public WithLocks<Client> {};
        } }
    """
    reference = cpp.read(write("a.hpp", header))
    assert reference.undocumented == ["Client::bare"]
    page = reference.pages["a.md"][1]
    overloads = "// Throws Error:\nvoid lock() const;\n// Sets `error`:\nbool lock(Error &error) const noexcept;"
    assert f"{overloads}\n```\n\nWaits for a lock." in page
    assert "hidden" not in page
    assert "secret" not in page


def test_an_asyncio_method_has_the_text_of_the_blocking_one(write, tmp_path):
    write("gocore_etcd/__init__.py", 'from .client import Client\n__all__ = ["Client"]')
    write("gocore_etcd/aio/__init__.py", 'from .client import Client\n__all__ = ["Client"]')
    blocking = '''
        class Client:
            """A client."""
            def lock(self):
                """Wait for a lock."""
            def bare(self): ...
    '''
    asynchronous = """
        class Client:
            async def lock(self): ...
            async def bare(self): ...
    """
    write("gocore_etcd/client.py", blocking)
    write("gocore_etcd/aio/client.py", asynchronous)
    assert python.read(tmp_path).undocumented == ["gocore_etcd.Client.bare", "gocore_etcd.aio.Client.bare"]


def test_a_flag_needs_a_text(write):
    script = """
        #!/bin/sh
        printf 'About\\n\\nOptions:\\n      --bare\\n\\n  -l, --long <N>\\n          First\\n\\n          Second\\n'
    """
    program = write("program", script)
    program.chmod(0o755)
    reference = command_line.read(program)
    assert reference.undocumented == ["gocore-etcd --bare"]
    assert "| `-l, --long <N>` | First Second |" in reference.pages["index.md"][1]


def test_links_into_the_repository_lead_to_the_reference_or_to_a_copy(write, tmp_path):
    references = [Reference("C", "c", source="a.h", item_sources=("a.h",), items={"take": "lock.md"})]
    write("a.h", "")
    write("b.c", "int b;")
    write("docs/page.md", "[C](../a.h) [`take`](../a.h) [b](../b.c)\n\n```c\nf[0](x);\n```")
    pages = links.Linker(tmp_path, references).pages(["docs/page.md"])
    assert pages["page.md"].startswith(
        "[C](reference/c/index.md) [`take`](reference/c/lock.md#take) [b](repository/b.c.md)"
    )
    assert "int b;" in pages["repository/b.c.md"]

    for link, message in [("[`gone`](../a.h)", "the reference has no `gone`"), ("[a](gone.md)", "broken link gone.md")]:
        write("docs/page.md", link)
        with pytest.raises(PluginError, match=message):
            links.Linker(tmp_path, references).pages(["docs/page.md"])


@pytest.mark.parametrize(
    ("path", "address"),
    [("docs/guarantees.md", "../../guarantees.html"), ("docs/reference/errors.md", "../errors.html")],
)
def test_a_heading_that_the_reference_cites_is_a_link(path, address):
    link = f'<p>See <a href="{address}#one-owner-at-a-time">One owner at a time</a>.</p>'
    for page in [path, f"<code>{path}</code>"]:
        assert links.link_citations(f'<p>See "One owner\nat a time" in {page}.</p>', "reference/c/lock.md") == link


def test_a_missing_file_or_anchor_is_a_broken_link(write, tmp_path):
    write("sub/a.html", '<a href="../b.html#here"></a><a href="../b.html#gone"></a><img src="gone.png"><a href="#no">')
    write("b.html", '<h1 id="here"></h1><a href="https://example.org/#x"></a>')
    broken = links.broken(tmp_path, skipped="rust/")
    assert broken == ["sub/a.html: #no", "sub/a.html: ../b.html#gone", "sub/a.html: gone.png"]


def test_headings_have_the_anchors_of_github_and_code_stays():
    page = "## C\n## C++\n```python no_run\n# A comment\n```\nText:\n- a\n"
    assert github.convert(page) == "## C {#c}\n## C++ {#c-1}\n```python\n# A comment\n```\nText:\n\n- a\n"


def test_sections_for_several_languages_become_tabs_and_keep_their_anchors():
    page = "### Rust\n\na\n\n### TLS in C\n\n```c\n#include <b>\n```\n\n## Next\n\n### C\n\nalone\n"
    anchors = '<span id="rust"></span><span id="tls-in-c"></span>\n\n'
    tabs = '=== "Rust"\n\n    a\n\n=== "C"\n\n    ```c\n    #include <b>\n    ```\n\n'
    assert github.convert(page) == f"{anchors}{tabs}## Next {{#next}}\n\n### C {{#c}}\n\nalone\n"


def test_the_other_languages_of_a_guide_become_tabs_of_its_first_example() -> None:
    page = "```python\na\n```\n\nRule.\n\n## In other languages\n\nNote.\n\n### C\n\nb\n\n## Next\n"
    anchors = '<span id="in-other-languages"></span><span id="c"></span>\n\n'
    tabs = '=== "Python"\n\n    ```python\n    a\n    ```\n\n=== "C"\n\n    Note.\n\n\n    b\n\n'
    assert github.convert(page) == f"{anchors}{tabs}\n\nRule.\n\n## Next {{#next}}\n"


def test_each_page_of_a_reference_needs_a_capability() -> None:
    pages = {"index.md": ("C", ""), "lock.md": ("Lock", "")}
    reference = Reference("C", "c", source="a.h", pages=pages, summaries={"lock.md": "Locks."})
    capabilities.group(reference)
    assert reference.navigation() == {
        "C reference": [{"C": "reference/c/index.md"}, {"Locks and jobs": [{"Lock": "reference/c/lock.md"}]}]
    }
    reference.summaries["queue.md"] = "Queues."
    with pytest.raises(PluginError, match=r"add queue\.md to a capability"):
        capabilities.group(reference)
