#!/bin/sh
# Succeeds if target/dist was built from the current sources, and has their version.
# 'is-built.sh --sources' prints a checksum of their content.
cd "$(dirname "$0")/.." || exit 1
sources=pom.xml
for module in vm/* service/* frontends/cli frontends/docker frontends/daemon; do
    sources="$sources $module/pom.xml $module/src/main"
done
sum() {
    # shellcheck disable=SC2086
    find $sources -type f 2>/dev/null | LC_ALL=C sort | tr '\n' '\0' | xargs -0 cksum | cksum
}
# Minimal hosts have git, but neither find nor xargs.
if ! command -v find >/dev/null 2>&1; then
    sum() {
        # shellcheck disable=SC2086
        git ls-files --cached --others --exclude-standard $sources | git hash-object --stdin-paths | cksum
    }
    # Any source may be newer than the build.
    find() { echo unknown; }
fi
if [ "${1:-}" = --sources ]; then
    sum
    exit
fi
[ -f target/dist/.built ] || exit 1
# shellcheck disable=SC2086
newer=$(find $sources .git/logs/HEAD .git/refs/tags -newer target/dist/.built -print 2>/dev/null | head -n 1)
[ -n "$newer${QUEZTL_VERSION:-}" ] || exit 0
# Copying the checkout, or switching branches and back, changes file times but not content.
[ -f target/dist/.sources ] || exit 1
looked=target/dist/.looked.$$
touch "$looked" 2>/dev/null || looked=
# A copy without the repository, or a user whom git refuses, cannot tell the commit.
built=$(cat target/dist/.version 2>/dev/null)
version=$(scripts/version.sh 2>/dev/null) || version=+unknown
case $version in *+unknown) version=$built ;; esac
if [ "$version" = "$built" ] && [ "$(sum)" = "$(cat target/dist/.sources)" ]; then
    [ -z "$looked" ] || mv -f "$looked" target/dist/.built
    exit 0
fi
[ -z "$looked" ] || rm -f "$looked"
exit 1
