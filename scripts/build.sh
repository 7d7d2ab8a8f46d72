#!/bin/sh
# Builds the jars into target/dist; one line of progress, the rest in target/build.log.
set -eu
cd "$(dirname "$0")/.."
. scripts/jdk.sh
find_jdk || exit 125
mkdir -p target
exec 9>target/build.lock
if command -v flock >/dev/null 2>&1; then flock 9; fi

# Another process may have finished the build while this one waited for the lock.
if [ "${1:-}" = --if-needed ]; then
    shift
    if scripts/is-built.sh; then exit 0; fi
fi
start=$(date +%s)
printf 'Building Queztl with %s ... ' "$JAVA_HOME" >&2
touch target/build.started
sources=$(scripts/is-built.sh --sources)
# Maven would not notice that the tests were compiled against older classes.
rm -rf target/dist ./*/target/test-classes
if MAVEN_OPTS="${MAVEN_OPTS:--XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xshare:auto}" \
    ./mvnw -B -ntp -Dstyle.color=never --threads 1C package -DskipTests -Dmaven.test.skip=true "$@" \
    >target/build.log 2>&1 &&
    "$JAVA_HOME/bin/java" -XX:+UseSerialGC -XX:TieredStopAtLevel=1 scripts/ModernClasses.java \
        target/dist/*.jar >>target/build.log 2>&1; then
    cp hotspot/src/main/directives/regions.json cli/src/main/client/client target/dist/boot/
    # Sources changed while Maven ran must count as newer than the build.
    cat target/dist/*.jar target/dist/boot/* | cksum >target/dist/.checksum
    echo "$sources" >target/dist/.sources
    mv target/build.started target/dist/.built
    echo "done in $(($(date +%s) - start)) s." >&2
else
    rm -f target/build.started
    echo "failed; the end of target/build.log:" >&2
    grep -E '^\[ERROR\]' target/build.log | head -n 5 >&2 || tail -n 20 target/build.log >&2
    exit 125
fi
