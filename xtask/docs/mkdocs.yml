# The site: the pages of docs/, and the reference that hooks.py adds. `cargo xtask docs` builds it.
site_name: gocore_etcd
site_description: An etcd library for Rust, C, C++ and Python that stays correct when networks, members and processes fail
docs_dir: ../../docs
strict: true
hooks: [hooks.py]
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn

nav:
  - Guide:
      - Overview: index.md
      - Start: [getting-started.md, installing.md, concepts.md, connecting.md]
      - Coordination: [keys.md, locks.md, elections.md, jobs.md, services.md]
      - Configuration: [settings.md, files.md, configuration.md, rollout.md]
      - Programs: [lifecycle.md, testing.md, command-line.md]
      - Languages: [python.md, python-hosts.md, c-and-cpp.md, rust.md]
      - Production: [guarantees.md, deployment.md, monitoring.md, troubleshooting.md]
  - Reference:
      - Programs to copy:
          - reference/recipes.md
          - reference/rust-programs.md
      - The client:
          - reference/client-options.md
          - reference/errors.md
          - reference/storage-format.md
          - reference/commands.md
      - Corner cases:
          - reference/key-rules.md
          - reference/job-rules.md
          - reference/service-rules.md
          - reference/lifecycle-rules.md
      - Configuration:
          - reference/settings-rules.md
          - reference/file-rules.md
          - reference/document-rules.md
          - reference/rollout-rules.md
          - reference/custom-sources.md
      - Languages:
          - reference/python-processes.md
          - reference/c-building.md
          - reference/c-rules.md
          - reference/other-languages.md
      - Operations:
          - reference/builds.md
          - reference/operations.md
          - reference/metrics.md
          - reference/rare-problems.md
          - reference/performance.md
      - Switching:
          - reference/upgrading.md
          - reference/comparison.md
          - reference/migrating.md
          - reference/python-etcd3.md

theme:
  name: material
  # The site loads nothing from other hosts.
  font: false
  icon:
    logo: material/lock-outline
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: material/weather-night, name: Dark colours }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: material/weather-sunny, name: Light colours }
  features: [content.code.copy, content.tabs.link, navigation.indexes, navigation.prune, navigation.tabs, navigation.sections, search.highlight, toc.follow]
extra_css: [assets/site.css]
extra_javascript: [assets/names.js]

markdown_extensions:
  - admonition
  - attr_list
  - def_list
  - tables
  - toc: { permalink: true, toc_depth: 3 }
  - pymdownx.highlight: { pygments_lang_class: true }
  - pymdownx.tabbed: { alternate_style: true }
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format

plugins:
  # Search also works without a server.
  - offline
  - search:
      # Names are split into their words, so that "tls" finds gocore_etcd_tls_config and TlsConfig.
      separator: '[\s\-_,:;!?=\[\]()"`/]+|\.(?!\d)|&[lg]t;|(?!\b)(?=[A-Z][a-z])'
  - mkdocstrings:
      enable_inventory: true
      handlers:
        python:
          paths: [../../python]
          options:
            # Only the sources are read, so the native module need not be built.
            allow_inspection: false
            extensions: [manual_site/docstrings.py]
            docstring_style: google
            docstring_options: { warnings: false, ignore_init_summary: true }
            docstring_section_style: list
            filters: ["!^_"]
            inherited_members: true
            merge_init_into_class: true
            separate_signature: true
            line_length: 88
            show_bases: false
            show_if_no_docstring: true
            show_root_heading: true
            show_root_full_path: false
            show_signature_annotations: true
            show_source: false
            signature_crossrefs: true

# xtask/release/src/site.rs provides these.
extra:
  program: !ENV GOCORE_ETCD_SITE_PROGRAM
  rustdoc: !ENV GOCORE_ETCD_SITE_RUSTDOC
  scripts: !ENV GOCORE_ETCD_SITE_SCRIPTS
