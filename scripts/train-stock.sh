#!/bin/bash
# Makes the content of queztl-stock's jar with translations (docs/inside/starts.md#stored-translations).
# The checkout's launcher runs the guests.
#
#   usage: train-stock.sh STOCK TARGET
#
# STOCK is a folder that 'queztl offline export' has written.
set -euo pipefail
stock=$1 target=$2
root=$(cd "${0%/*}/.." && pwd)
limit_seconds=600
work=$(mktemp -d)
trap 'kill ${daemon:-} 2>/dev/null || true; rm -rf "$work"' EXIT
trap 'echo "queztl: warning: queztl-stock gets no jar with translations, since their training has failed on this host." >&2
    rm -rf "$target"; exit 0' ERR
alone=(env -i PATH="$PATH" JAVA_HOME="$JAVA_HOME" HOME="$work" XDG_RUNTIME_DIR="$work" QUEZTL_STOCK_DIR="$stock"
    QUEZTL_AOT=off QUEZTL_ACCEL=software QUEZTL_VERSION="${QUEZTL_VERSION:-}" timeout "$limit_seconds")

rm -rf "$target"
"${alone[@]}" "$root/queztl" run --exec true </dev/null
"${alone[@]}" "$root/queztl" daemon </dev/null >/dev/null 2>&1 &
daemon=$!
"$root/scripts/train-translations.sh" "$work/queztl/docker-engine" "$stock/debian/busybox"
kill $daemon
# A VM's translations are written after its end.
while grep -qsxzF "HOME=$work" /proc/[0-9]*/environ && [ $SECONDS -lt $limit_seconds ]; do sleep 0.2; done

mkdir -p "$target"/{queztl-stock,META-INF/licenses}
"${alone[@]}" "$JAVA_HOME/bin/java" -XX:+UseSerialGC --sun-misc-unsafe-memory-access=allow --enable-native-access=io.queztl.linux \
    --module-path "$root/target/dist" -m io.queztl.runner/io.queztl.runner.cpu.PackagedTranslations "$target/queztl-stock/translations"
[ -d "$target/queztl-stock/translations" ]
cp "$root"/licenses/*GPL*.txt "$stock/SOURCES.txt" "$target/META-INF/licenses/"
