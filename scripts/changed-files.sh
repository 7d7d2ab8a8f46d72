#!/bin/bash
# Prints the files of the change that CI tests, and fails if git cannot tell them.
#
#   usage: changed-files.sh [BASE]
#
# The change is all that differs from the commit BASE, or else the last day's commits, the newest
# commit, and what is not committed.
set -euo pipefail
cd "$(dirname "$0")/.."

git ls-files --others --exclude-standard
if [ -n "${1:-}" ]; then
    git diff --name-only --no-renames "$1" --
else
    [ "$(git rev-parse --is-shallow-repository)" = false ]
    git diff --name-only --no-renames HEAD --
    git log -m -1 --format= --name-only --no-renames
    git log -m --since='1 day ago' --format= --name-only --no-renames
fi
