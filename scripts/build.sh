#!/bin/sh
# Builds the launcher's jars into target/dist. It prints its progress; Maven's output goes to
# target/build.log.
#
#   --if-needed   does nothing if target/dist matches the sources
#   --all         also builds the libraries and the benchmarks
#   --strict      compiles all code again, tests too, with Error Prone, NullAway and -Werror
#
# Further arguments go to Maven.
set -eu
cd "$(dirname "$0")/.."
. scripts/jdk.sh
find_jdk || exit 125
mkdir -p target
exec 9>target/build.lock
if command -v flock >/dev/null 2>&1; then flock 9; fi

modules='--projects frontends/daemon,vm/hotspot --also-make'
tests=-Dmaven.test.skip=true
stale=
threads=1C
jvm='-XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xms512m'
limit=
case ${1:-} in
    --if-needed)
        shift
        # Another process may have finished the build while this one waited for the lock.
        if scripts/is-built.sh; then exit 0; fi
        ;;
    --all)
        shift
        modules=
        ;;
    --strict)
        shift
        modules=
        tests='-DskipTests -Dqueztl.strict=true'
        # Maven does not compile a source again when only the compiler's options change.
        stale=--all
        # All modules share one Error Prone and one NullAway (preload_checks), which have static state. Two
        # compilations at once can loop forever, so the second core goes to C2 and the collector.
        threads=1
        jvm='-XX:+UseParallelGC -Xms1g'
        # SIGQUIT makes the JVM print its threads.
        limit='timeout --foreground --signal=QUIT --kill-after=5 1500'
        ;;
esac

# Copies its input to the log, and prints a dot for each module that Maven begins.
progress() {
    while IFS= read -r line; do
        printf '%s\n' "$line"
        case $line in
            '[INFO] Building Queztl '*) printf . >&2 ;;
        esac
    done >target/build.log
}

# javac would load and warm up Error Prone again for each module, unless Maven's JVM has it on its own
# class path. Only this variable overrides the class path that Maven's script sets.
preload_checks() {
    for launcher in "$(dirname "$(readlink -f "$QUEZTL_MVN")")"/../boot/plexus-classworlds*.jar; do
        case $launcher$HOME in *' '*) return ;; esac
        if [ -f "$launcher" ] && MAVEN_OPTS=-XX:TieredStopAtLevel=1 ./mvnw -B -q -N -Pchecks \
            dependency:build-classpath -DincludeScope=runtime -Dmdep.outputFile=target/checks.classpath; then
            _JAVA_OPTIONS="${_JAVA_OPTIONS:-} -Djava.class.path=$launcher:$(cat target/checks.classpath)"
            export _JAVA_OPTIONS
        fi
        return
    done
}

compile() {
    rm -f target/build.failed
    # shellcheck disable=SC2086
    {
        [ -z "$stale" ] || preload_checks 2>&1 9>&-
        MAVEN_OPTS="${MAVEN_OPTS:-$jvm}" \
            $limit ./mvnw -B -ntp -Dstyle.color=never --threads $threads -Dqueztl.stale package $modules $tests "$@" 2>&1 9>&- ||
            touch target/build.failed
    } | progress
    [ ! -e target/build.failed ] &&
        "$JAVA_HOME/bin/java" -XX:+UseSerialGC -XX:TieredStopAtLevel=1 scripts/StartupClasses.java \
            target/dist/picocli-*.jar target/dist/queztl-*.jar target/dist/daemon/queztl-cluster-*.jar \
            target/dist/daemon/queztl-docker-*.jar >>target/build.log 2>&1
}

. scripts/maven.sh
find_maven || exit 125
start=$(date +%s)
printf 'Building Queztl with %s ' "$JAVA_HOME" >&2
touch target/build.started
sources=$(scripts/is-built.sh --sources)
version=$(scripts/version.sh)
scripts/stale.sh $stale
rm -rf target/dist
if compile "$@"; then
    cp vm/hotspot/src/main/directives/regions.json frontends/cli/src/main/client/client target/dist/boot/
    # Sources changed while Maven ran must count as newer than the build.
    cat target/dist/*.jar target/dist/boot/* | cksum >target/dist/.checksum
    echo "$sources" >target/dist/.sources
    echo "$version" >target/dist/.version
    mv target/build.started target/dist/.built
    echo " done in $(($(date +%s) - start)) s." >&2
else
    rm -f target/build.started
    echo " failed. From $PWD/target/build.log:" >&2
    errors=$(grep -E '^\[ERROR\]|^\[WARNING\] .*\.java:' target/build.log | head -n 8)
    if grep -q '^Full thread dump' target/build.log; then
        errors="Maven was stopped at its time limit, here:
$(grep -A 30 -E '^"(mvn-builder|BuilderThread)' target/build.log)"
    fi
    printf '%s\n' "${errors:-$(tail -n 20 target/build.log)}" >&2
    exit 125
fi
