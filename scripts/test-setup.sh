#!/bin/bash
# Makes what all end-to-end tests share, unless it matches the build. scripts/test.sh starts this
# during the unit tests; a test that needs a part calls it too, and so waits for it.
#
#   commands   the AOT cache of commands and runners, in target/test-aot
#   daemons    the daemons' AOT caches too
#   package    the package with its own caches and translations, in target/test-package/queztl
set -euo pipefail
shopt -s nullglob
cd "$(dirname "$0")/.."
PATH=$PWD/scripts/training:$PATH
limit_seconds=1200
scripts/build.sh --if-needed </dev/null

has_cache() { compgen -G "$QUEZTL_AOT/*[0-9].$1" >/dev/null; }

await_cache() {
    until has_cache "$1"; do
        if [ $SECONDS -gt $limit_seconds ]; then
            echo "dev: no training run has written a '$1' file to $QUEZTL_AOT in $limit_seconds s." >&2
            exit 1
        fi
        sleep 0.2
    done
}

# Runs the launcher with folders of its own, and without this script's lock.
queztl() {
    XDG_RUNTIME_DIR=$work XDG_DATA_HOME=$work timeout $limit_seconds ./queztl "$@" </dev/null 9>&-
}

commands() {
    [ "$QUEZTL_AOT/made" -nt target/dist/.checksum ] && return
    rm -rf "$QUEZTL_AOT"
    queztl run -m 128M --exec true
    await_cache aot
    touch "$QUEZTL_AOT/made"
}

daemons() {
    has_cache plain.aot && has_cache daemon.aot && return
    queztl docker
    queztl cluster demo -n 1
    queztl cluster demo --down
    queztl daemon --stop
    await_cache plain.aot
    await_cache daemon.aot
}

package() {
    local folder=$PWD/target/test-package built
    if [ -z "$(find target/dist/.checksum queztl scripts deploy docs testing/manual/site licenses LICENSE ./*.md \
        -newer "$folder/made" -print -quit 2>&1)" ]; then
        return
    fi
    rm -rf "$folder"
    mkdir "$folder"
    built=$(scripts/package.sh --folder 9>&-)
    scripts/train-aot.sh "$built" "$folder/queztl" 9>&-
    mv "$built" "$folder/queztl"
    touch "$folder/made"
}

case ${1:-} in
    commands | daemons | package) ;;
    *)
        echo "usage: test-setup.sh commands|daemons|package" >&2
        exit 2
        ;;
esac
[[ $1 == package || ${QUEZTL_AOT:-} != off ]] || exit 0
export QUEZTL_AOT=$PWD/target/test-aot
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
exec 9>"target/test-$1.lock"
flock --wait $((2 * limit_seconds)) 9
"$1"
