# The manual's site; scripts/site.sh builds it. hooks.py adds the navigation and the search index.
site_name: Queztl
docs_dir: ../../../docs
site_dir: ../../../target/manual
# A package's site is opened from files, where a folder does not lead to its index.html.
use_directory_urls: false
# The themes of MkDocs load scripts from other hosts, and its search needs a web server.
theme:
  name: null
  custom_dir: theme
plugins: []
hooks:
  - hooks.py
markdown_extensions:
  - sane_lists
  - toc:
      permalink: '#'
