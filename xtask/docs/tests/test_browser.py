"""Uses the built site in headless Chromium, from its files. tests/tests/docs/site.rs provides both."""

import os
import shutil
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect, sync_playwright

SITE = Path(os.environ["SITE"])
TIMEOUT_MS = 180_000


@pytest.fixture(scope="module")
def page():
    """A page that must neither ask another host for anything nor raise an error."""
    problems = []
    with sync_playwright() as playwright:
        environment = os.environ | {"LD_LIBRARY_PATH": os.environ["CHROMIUM_LIBRARIES"]}
        browser = playwright.chromium.launch(executable_path=shutil.which(os.environ["CHROMIUM"]), env=environment)
        page = browser.new_page(viewport={"width": 1400, "height": 1000})
        page.set_default_timeout(TIMEOUT_MS)
        expect.set_options(timeout=TIMEOUT_MS)
        page.route("http*://**", lambda route: (problems.append(route.request.url), route.abort()))
        page.on("pageerror", problems.append)
        yield page
    assert problems == []


@pytest.mark.parametrize(("query", "guide"), [("TLS", "connecting.html"), ("ttl", "locks.html")])
def test_a_search_finds_the_guide_and_the_reference(page, query, guide):
    page.goto((SITE / "index.html").as_uri())
    page.locator(".md-search__input").press_sequentially(query)
    # The links show for which query they were found.
    results = f'.md-search-result__item:nth-child(-n+5) > a[href*="h={query}" i]'
    for language in ("python", "c"):
        expect(page.locator(f'{results}[href*="/reference/{language}/"]').first).to_be_attached()
    page.locator(f'{results}[href^="{(SITE / guide).as_uri()}"]').first.click()
    expect(page.locator("article mark").first).to_contain_text(query, ignore_case=True)


@pytest.mark.parametrize(
    ("name", "address"),
    [
        ("gocore_etcd_lock_acquire", "c/lock.html#gocore_etcd_lock_acquire"),
        ("gocore_etcd_kv_get()", "c/keys-and-values.html#gocore_etcd_kv_get"),
        ("register_service", "cpp/registry.html#Client::register_service"),
        ("gocore::etcd::Lock::on_lost", "cpp/common-lock_like.html#Losable::on_lost"),
        ("try_lock", "python/Client.html#gocore_etcd.Client.try_lock"),
        ("aio.Client.lock", "python/aio.Client.html#gocore_etcd.aio.Client.lock"),
        ("Client::lock_with", "rust/gocore_etcd_core/struct.Client.html#method.lock_with"),
        ("config rollback", "command-line/config.html#gocore-etcd-config-rollback"),
    ],
)
def test_a_search_for_an_exact_name_finds_it_first(page: Page, name: str, address: str) -> None:
    url = f"{SITE.as_uri()}/reference/{address}"
    page.goto((SITE / "reference/c/index.html").as_uri())
    page.locator(".md-search__input").press_sequentially(name)
    expect(page.locator(".md-search-result__meta")).to_contain_text("matching")
    assert page.locator(".md-search-result a").first.get_attribute("href") == url
    page.keyboard.press("Enter")
    page.wait_for_url(url)
    expect(page.locator(":target")).to_be_visible()


@pytest.mark.parametrize("guide", ["keys", "locks", "jobs", "elections", "services", "settings"])
def test_the_first_example_of_a_guide_has_a_tab_for_each_language(page: Page, guide: str) -> None:
    page.goto((SITE / f"{guide}.html").as_uri())
    assert page.locator(".tabbed-labels").first.locator("label").all_inner_texts() == ["Python", "Rust", "C", "C++"]


def test_a_link_to_the_section_of_a_language_selects_its_tab(page: Page) -> None:
    page.goto((SITE / "jobs.html").as_uri())
    page.locator(".tabbed-labels").get_by_text("Rust").click()
    page.goto(f"{SITE.as_uri()}/connecting.html#tls-in-c")
    expect(page.locator(".tabbed-block").get_by_text("GOCORE_ETCD_TLS_CONFIG_INIT").first).to_be_in_viewport()


def test_the_chosen_language_is_remembered_on_other_pages(page):
    page.goto((SITE / "locks.html").as_uri())
    page.locator(".tabbed-labels").get_by_text("C++", exact=True).click()
    page.goto((SITE / "keys.html").as_uri())
    expect(page.get_by_text("gocore::etcd::Subscription")).to_be_visible()


def test_every_diagram_is_drawn(page):
    pages = [*SITE.glob("*.html"), *SITE.glob("reference/*.html")]
    counts = {path: path.read_text().count('<pre class="mermaid">') for path in pages}
    assert any(counts.values())
    for path in filter(counts.get, counts):
        page.goto(path.as_uri())
        # The theme replaces the text by the drawing, if Mermaid accepts it.
        expect(page.locator("div.mermaid")).to_have_count(counts[path])


@pytest.mark.parametrize(
    ("path", "text"),
    [
        ("python/aio.Client.html", "the name of the lock"),
        ("c/lock.html", "gocore_etcd_lock_acquire(gocore_etcd_client *client"),
        ("cpp/lock.html", "void unlock(Timeout timeout = {}) const;"),
        ("rust/gocore_etcd_core/struct.Client.html", "pub async fn connect"),
        ("command-line/lock.html", "--ttl <TIME>"),
    ],
)
def test_the_reference_has_each_language(page, path, text):
    page.goto((SITE / "reference" / path).as_uri())
    expect(page.locator("body")).to_contain_text(text)
