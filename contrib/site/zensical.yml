# The settings of the site. contrib/site/build appends the navigation.
site_name: Barnabas
docs_dir: pages
site_dir: site
theme:
  font: false # nothing is loaded from other hosts
  features: [content.code.copy, navigation.footer, navigation.path, navigation.prune, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: lucide/sun, name: Switch to the dark theme}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: lucide/moon, name: Switch to the light theme}
validation:
  invalid_links: true
  invalid_link_anchors: true
markdown_extensions:
  - tables
  - pymdownx.escapeall # as on a Git host, which also reads \$ and \<
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # Headings get the anchors that they have on a Git host.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
nav:
  - README.md
  - Contents: docs/README.md
