#!/bin/bash
# Adds the JVM's three AOT caches to a package's folder, so that no user's first job trains them, and
# translations of the stock kernel (docs/inside/starts.md#stored-translations).
#
#   usage: train-aot.sh FOLDER [PATH]
#
# The JVM accepts a cache only if the jars have the paths and times of its training. So the folder
# is mounted at PATH, where it will be installed, in a private namespace. If the host forbids that,
# the package gets no caches. The AOT caches hold no machine code, and so suit any CPU.
set -euo pipefail
shopt -s nullglob dotglob
limit_seconds=1200

# Mounts a folder at a path that need not exist, by covering its parent with a writable likeness.
mount_at() {
    local parent=${2%/*} likeness=$work/parent entry
    mkdir "$likeness"
    for entry in "$parent"/*; do
        if [ "$entry" = "$2" ]; then
            continue
        elif [ -h "$entry" ]; then
            cp -P "$entry" "$likeness/"
        else
            if [ -d "$entry" ]; then mkdir "$likeness/${entry##*/}"; else touch "$likeness/${entry##*/}"; fi
            mount --rbind "$entry" "$likeness/${entry##*/}"
        fi
    done
    mkdir "$likeness/${2##*/}"
    mount --bind "$1" "$likeness/${2##*/}"
    mount --rbind "$likeness" "$parent"
}

# Waits for a cache that a command has ordered, and copies it into the package.
collect() {
    local made=()
    until made=("$work"/aot/*[0-9]."$1") && [ ${#made[@]} -gt 0 ]; do
        if [ $SECONDS -gt $limit_seconds ]; then
            echo "queztl: no training run has written queztl.$1 within $limit_seconds s." >&2
            exit 125
        fi
        sleep 1
    done
    install -m 644 "${made[0]}" "$path/queztl.$1"
}

train() {
    queztl=(env -i PATH="$(cd "${0%/*}/training" && pwd):$PATH" HOME="$work" XDG_RUNTIME_DIR="$work" QUEZTL_AOT="$work/aot" QUEZTL_ACCEL=software
        timeout "$limit_seconds" "$path/queztl")
    "${queztl[@]}" daemon &
    daemon=$!
    trap 'kill $daemon 2>/dev/null || true; "${queztl[@]}" cluster demo --down; wait' EXIT
    "${queztl[@]}" run -m 128M --exec true
    "${0%/*}/train-translations.sh" "$work/queztl/docker-engine" "$path/stock/debian/busybox"
    "${queztl[@]}" cluster demo -n 1
    collect aot
    collect plain.aot
    collect daemon.aot
    env -i HOME="$work" "$path/runtime/bin/java" -XX:+UseSerialGC --enable-native-access=io.queztl.linux \
        --module-path "$path/dist" -m io.queztl.runner/io.queztl.runner.cpu.PackagedTranslations "$path/translations"
    [ ! -d "$path/translations" ] || chmod -R a+rX "$path/translations"
    echo "$path $(stat -c %Y "$path/dist/.checksum")" >"$path/queztl.aot.for"
}

if [ "$1" = --train ]; then
    path=$3 work=$4
    [ "$2" = "$path" ] || mount_at "$2" "$path"
    train
    exit
fi

folder=$(cd "$1" && pwd)
path=${2:-$folder}
rm -rf "$folder"/queztl.*aot "$folder/queztl.aot.for" "$folder/translations"
namespace=()
[ "$path" = "$folder" ] || namespace=(unshare --map-root-user --mount)
if [ ! -d "${path%/*}" ] || ! "${namespace[@]}" true 2>/dev/null; then
    echo "queztl: warning: the package gets no AOT caches, whose training needs user namespaces and" \
        "the folder ${path%/*}; its first runs will build them." >&2
    exit 0
fi
echo "queztl: training the JVM's AOT caches for $path ..." >&2
# Archivers drop fractions of seconds, and limit times to SOURCE_DATE_EPOCH.
find "$folder" -exec touch -h -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}" {} +
work=$(mktemp -d)
# Only this process deletes the folder, because it sees none of the mounts.
trap 'rm -rf "$work"' EXIT
"${namespace[@]}" "$0" --train "$folder" "$path" "$work" </dev/null >"$work/log" 2>&1 || {
    tail -n 8 "$work/log" >&2
    exit 125
}
