#!/bin/sh
# Prints the version of this checkout, which is the POM's:
#
#   0.6.0                  at the tag v0.6.0
#   0.6.0+1a2b3c4d         at any other commit
#   0.6.0+1a2b3c4d.dirty   with uncommitted changes of the product
#
# --release prints the POM's version alone. QUEZTL_VERSION replaces the result.
set -eu
cd "$(dirname "$0")/.."
release=$(sed -n 's|.*<revision>\(.*\)</revision>.*|\1|p' pom.xml)
if [ "${1:-}" = --release ]; then
    echo "$release"
    exit
fi
if [ -n "${QUEZTL_VERSION:-}" ]; then
    case $QUEZTL_VERSION in
        [!0-9]* | *[!0-9A-Za-z.+-]*)
            echo "queztl: QUEZTL_VERSION is no version; use one such as $release+custom." >&2
            exit 2
            ;;
    esac
    echo "$QUEZTL_VERSION"
    exit
fi

# 'git archive' replaces this by the commit and its tags (.gitattributes).
# shellcheck disable=SC2016
head='$Format:%H %D$'
changes=
if [ -e .git ] && found=$(git log -1 --no-show-signature --format='%H %D' 2>/dev/null); then
    head=$found
    changes=$(git --no-optional-locks status --porcelain -- pom.xml '*/pom.xml' \
        'vm/*/src/main/*' 'service/*/src/main/*' 'frontends/*/src/main/*')
fi
case ${changes:+changed}:$head, in
    :\$*) echo "$release+unknown" ;;
    :*"tag: v$release,"*) echo "$release" ;;
    *) printf '%s+%.8s%s\n' "$release" "$head" "${changes:+.dirty}" ;;
esac
