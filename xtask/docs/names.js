// Shows the items whose name is the query above the results of the theme's search, which splits names into words
// and so cannot prefer a whole one. hooks.py puts NAMES before this script.
(() => {
  const MAX_SHOWN = 5;
  const site = new URL("..", document.currentScript.src);
  const input = document.querySelector(".md-search__input");
  const list = element("div", { className: "exact-names" });
  document.querySelector(".md-search-result__list").before(list);

  function element(tag, properties, ...children) {
    const created = Object.assign(document.createElement(tag), properties);
    created.append(...children);
    return created;
  }

  function link([name, language, address]) {
    const row = element("article", { className: "md-search-result__article md-typeset" },
      element("code", {}, name), ` ${language}`);
    // At Enter, the theme opens the result with the highest score.
    row.dataset.mdScore = Number.MAX_VALUE;
    return element("a", { className: "md-search-result__link", href: new URL(address, site), tabIndex: -1 }, row);
  }

  function show() {
    // Outer scopes may be left out: `lock` and `Client.lock` find gocore_etcd.Client.lock.
    const query = input.value.trim().replace(/\(\)$/, "");
    const endings = [".", "::", " "].map((separator) => separator + query);
    const found = NAMES.filter(([name]) => name === query || endings.some((end) => name.endsWith(end)));
    const firstOfEachLanguage = found.filter((item) => item === found.find(([, language]) => language === item[1]));
    const links = [...new Set([...firstOfEachLanguage, ...found])].map(link);
    const more = links.splice(MAX_SHOWN);
    if (more.length > 0) {
      const summary = element("summary", { tabIndex: -1 }, element("div", {}, `${more.length} more with this name`));
      links.push(element("details", { className: "md-search-result__more" }, summary, ...more));
    }
    list.replaceChildren(...links);
  }

  input.addEventListener("input", show);
  input.addEventListener("focus", show);
  input.form.addEventListener("reset", () => list.replaceChildren());
  show();
})();
