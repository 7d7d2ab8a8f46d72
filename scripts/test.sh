#!/bin/bash
# './dev test' and './dev e2e': installs what a set of tests needs, runs it, and prints a summary.
# './dev help' has the options.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=/dev/null
. scripts/jdk.sh

maven() {
    MAVEN_OPTS="${MAVEN_OPTS:--XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xms512m}" \
        ./mvnw -B -ntp -Dstyle.color=never --threads 2 -Dqueztl.stale "$@"
}

refuse() {
    echo "dev: $1" >&2
    exit 2
}

# Limits Maven to these modules. Those below them compile no tests.
select_modules() {
    local module
    rm -f ./*/*/target/selected
    for module; do
        mkdir -p "$module/target"
        touch "$module/target/selected"
    done
    arguments+=(--projects "$(IFS=, && echo "$*")" --also-make -Dqueztl.selected)
}

# Prints the modules that have the test classes of a list such as 'A,B*#method', unless a name is a
# pattern that only Maven understands.
modules_of() {
    local name list found all=
    IFS=, read -ra list <<<"$1"
    for name in "${list[@]}"; do
        name=${name%%#*}
        name=${name##*.}
        found=$(find ./*/*/src/test/java -name "${name##*/}.java")
        [ -n "$found" ] || return 0
        all+=$found$'\n'
    done
    printf %s "$all" | cut -d / -f 2,3 | sort -u
}

# Starts the training of the AOT caches that end-to-end tests share, while the unit tests run. Otherwise
# the first clusters would start without theirs. If this fails, the tests train them.
train() (
    [ "${QUEZTL_AOT:-}" != off ] || return 0
    export QUEZTL_AOT=$PWD/target/test-aot
    XDG_RUNTIME_DIR=$(mktemp -d)
    export XDG_RUNTIME_DIR XDG_DATA_HOME=$XDG_RUNTIME_DIR
    timeout 600 ./queztl run --exec true || true
    timeout 300 ./queztl cluster demo -n 1 || true
    timeout 300 ./queztl cluster demo --down || true
    rm -rf "$XDG_RUNTIME_DIR"
)

# Prints the slowest classes and the totals from Surefire's reports. Fails if there are none.
summarize() {
    local reports
    mapfile -t reports < <(find ./*/*/target -maxdepth 2 -path '*/surefire-reports*/*.txt')
    [ ${#reports[@]} -gt 0 ] || return 1
    echo
    echo "The slowest classes:"
    sed -En 's/^Tests run: .*Time elapsed: ([0-9]+).* in io\.queztl\.(.*)/\1 \2/p' "${reports[@]}" |
        sort -rn | awk 'NR <= 20 { printf "%6d s  %s\n", $1, $2 }'
    awk -F '[:,] *' -v seconds="$SECONDS" '/^Tests run: / { run += $2; failed += $4 + $6; skipped += $8 }
        END { printf "%d tests passed, %d failed, %d were skipped or are long, in %d min %d s.\n",
            run - failed - skipped, failed, skipped, seconds / 60, seconds % 60 }' "${reports[@]}"
}

set=first
only_e2e=false
own_modules=false
names=
arguments=()
while [ $# -gt 0 ]; do
    case $1 in
        --rest | --all) set=${1#--} ;;
        --e2e) set=all only_e2e=true ;;
        --long)
            set=all
            arguments+=(-Dqueztl.unit.groups=long -Dqueztl.e2e.groups=long -Dqueztl.debian13.skip=true)
            ;;
        --debian=13)
            export QUEZTL_APT_SOURCES=$PWD/testing/e2e/src/test/debian-13.sources
            arguments+=(-Dqueztl.debian13.skip=true)
            ;;
        --debian=*) refuse "unsupported Debian release '${1#*=}': only 13 has a sources file." ;;
        --mode)
            set -- --mode "--mode=${2:-}" "${@:3}"
            ;;
        --mode=all) ;;
        --mode=interpreter | --mode=translator | --mode=mixed | --mode=host | --mode=auto)
            arguments+=("-Dqueztl.cpu.mode=${1#*=}")
            ;;
        --mode=*)
            refuse "unknown mode '${1#*=}': expected all, auto, host, mixed, translator or interpreter."
            ;;
        -pl | -rf) # Maven's options that take a word
            # Modules can be named without their folder.
            arguments+=("$1" "$(tr , '\n' <<<"${2:-}" | while read -r module; do
                compgen -G "*/$module/pom.xml" | sed 's|/pom.xml||' | grep . || echo "$module"
            done | paste -sd ,)")
            own_modules=true
            [ $# -eq 1 ] || shift
            ;;
        -*) arguments+=("$1") ;;
        *) names+=${names:+,}$1 ;;
    esac
    shift
done

packages=--$set
modules=()
[ "$set" != all ] || arguments+=(-Dqueztl.test.all=true -Dqueztl.debian13.groups= -Dtest.jit=)
if [ -n "$names" ]; then
    arguments+=("-Dtest=$names" -Dsurefire.failIfNoSpecifiedTests=false -Dqueztl.debian13.skip=true)
    mapfile -t modules < <(modules_of "$names")
    # A pattern may match end-to-end tests.
    [[ $set != first || ${modules[*]:-testing/e2e} != *testing/e2e* ]] || packages=--rest
elif [ "$set" = first ]; then
    arguments+=('-Dqueztl.unit.groups=!second-case' -Dqueztl.e2e.groups=journey -Dqueztl.debian13.skip=true)
elif [ "$set" = rest ]; then
    arguments+=(-Dqueztl.unit.groups=second-case '-Dqueztl.e2e.groups=!journey')
    mapfile -t modules < <(grep -rl @SecondCase ./*/*/src/test/java | cut -d / -f 2,3 | sort -u)
    modules+=(testing/e2e)
fi
if $only_e2e; then
    arguments+=(-Dqueztl.debian13.skip=true)
    modules=(testing/e2e)
fi
$own_modules || [ ${#modules[@]} -eq 0 ] || select_modules "${modules[@]}"

# End-to-end tests start target/dist through the launcher. It is built while the packages install.
# If they cannot be installed, the tests that need them are skipped, or fail with CI=true.
find_jdk
{
    [[ ${#modules[@]} -gt 0 && ${modules[*]} != *testing/e2e* ]] || scripts/build.sh --if-needed
    scripts/stale.sh
} </dev/null &
installed=true
scripts/deps.sh "$packages" || installed=false
wait $!
$installed || [ "${CI:-}" != true ]

rm -rf ./*/*/target/surefire-reports*
# The tests build the package again if it is missing.
package=target/test-package.tar.gz
[ ! -f $package ] || [ -z "$(find target/dist/.checksum queztl scripts deploy docs testing/manual/site licenses LICENSE ./*.md \
    -newer $package -print -quit 2>&1)" ] || rm $package
status=0
if [ "$set" = first ] && [ -z "$names" ] && ! $own_modules; then
    train </dev/null >target/train.log 2>&1 &
fi
maven --fail-at-end test "${arguments[@]}" || status=$?
wait
if ! summarize && [ -n "$names" ] && [ $status -eq 0 ]; then
    refuse "no test matches '$names'."
fi
$installed || echo "dev: some packages are missing (see above), so their tests were skipped." >&2
exit $status
