#!/bin/sh
# Builds the manual's site with MkDocs: site.sh FOLDER [OPTION OF MKDOCS...]. MkDocs empties the folder,
# whose path is absolute. The exit status is 4 if this host has no MkDocs that can build it.
set -eu
cd "$(dirname "$0")/.."
PATH=$PWD/target/mkdocs/bin:$PATH
if ! mkdocs --version 2>/dev/null | grep -qE 'version 1\.([4-9]|[1-9][0-9])'; then
    echo "dev: the manual's site needs MkDocs 1.4 or a later 1.x; './dev deps --docs' installs it." >&2
    exit 4
fi
mkdir -p target
status=0
PYTHONDONTWRITEBYTECODE=1 mkdocs build --config-file testing/manual/site/mkdocs.yml --site-dir "$@" \
    >target/site.log 2>&1 || status=$?
# Its other lines list the pages that are not in the navigation.
grep -vE '^(INFO| +- |$)' target/site.log >&2 || true
exit $status
