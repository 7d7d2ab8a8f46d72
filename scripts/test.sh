#!/bin/bash
# './dev test', './dev e2e' and './dev soak': installs what a set of tests needs, runs it, and prints a summary.
# './dev help' has the options.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=/dev/null
. scripts/jdk.sh

# The most JVMs that the tests of each of CI's sets may start. Unlike minutes, the number does not
# depend on the host. CONTRIBUTING.md says how a new test stays within it.
declare -A jvm_budget=([first]=180 [rest]=1550)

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

# Makes what the end-to-end tests share, while the unit tests run. If this fails, the tests that need
# a part try again, and report why.
set_up() {
    scripts/test-setup.sh commands || true
    scripts/test-setup.sh daemons || true
    [ "$set" = first ] || scripts/test-setup.sh package || true
}

# Prints the first failures of these reports with their causes, because a CI service may show only
# the end of a log. It keeps the first and last lines of each, and only the project's own frames.
print_failures() {
    awk 'function flush(i) {
            if (lines && ++failures <= 3)
                for (i = 1; i <= lines; i++)
                    if (i <= 6 || i > lines - 14) print (i == 1 ? "\n" : "") substr(kept[i], 1, 400)
                    else if (i == 7) print "[...]"
            lines = 0
        }
        FNR == 1 { flush(); failed = 0 }
        / <<< (FAILURE|ERROR)!$/ { flush(); failed = 1; frames = 0 }
        /^\t*(Caused by|Suppressed): / { frames = 0 }
        /^$/ || /^\t+\.\.\. / || /^\t+at / && (!/io\.queztl\./ || /\.limits\./ || ++frames > 3) { next }
        failed { kept[++lines] = $0 }
        END { flush() }' "$@"
}

# Prints the most costly classes, the failures and the totals. Fails if no test has run.
summarize() {
    local reports
    mapfile -t reports < <(find ./*/*/target -maxdepth 2 -path '*/surefire-reports*/*.txt')
    [ ${#reports[@]} -gt 0 ] || return 1
    echo
    echo "The slowest classes; $costs has all:"
    printf '%8s %5s %16s\n' seconds JVMs 'other processes'
    sort -rn "$costs" | awk 'NR <= 20 { printf "%8d %5d %16d  %s\n", $1, $2, $3, substr($4, 11) }'
    echo "The tests have started $(started_jvms) JVMs${budget:+; the budget is $budget}."
    print_failures "${reports[@]}"
    [ ! -d target/evidence ] || echo "The evidence of the failures is in $PWD/target/evidence."
    awk -F '[:,] *' -v seconds="$SECONDS" '/^Tests run: / { run += $2; failed += $4 + $6; skipped += $8 }
        END { printf "%d tests passed, %d failed, %d were skipped or are long, in %d min %d s.\n",
            run - failed - skipped, failed, skipped, seconds / 60, seconds % 60 }' "${reports[@]}"
}

started_jvms() {
    awk '{ sum += $2 } END { print sum + 0 }' "$costs"
}

costs=target/test-costs.tsv
set=first
only_e2e=false
own_modules=false
names=
base=
only=
debian13=true
arguments=()
while [ $# -gt 0 ]; do
    case $1 in
        --rest | --all) set=${1#--} ;;
        --e2e) set=all only_e2e=true ;;
        --long) set=all only=long debian13=false ;;
        --soak) set=all only=soak debian13=false ;;
        --base=*) base=${1#*=} ;;
        --debian=13)
            export QUEZTL_APT_SOURCES=$PWD/testing/e2e/src/test/debian-13.sources
            debian13=false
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
[ "$only" != soak ] || packages=--soak
modules=()
budget=
# JUnit's tag expressions for the unit tests, the end-to-end tests, and their repetition with Debian 13.
unit=${only:-!soak}
[ "$only" != long ] || unit='long & !soak'
e2e=$unit
repeated='(drivers | kernel) & !soak'
[ "$set" != all ] || arguments+=(-Dqueztl.test.all=true -Dtest.jit=)
if [ -n "$names" ]; then
    debian13=false
    arguments+=("-Dtest=$names" -Dsurefire.failIfNoSpecifiedTests=false)
    mapfile -t modules < <(modules_of "$names")
    # A pattern may match end-to-end tests.
    [[ $set != first || ${modules[*]:-testing/e2e} != *testing/e2e* ]] || packages=--rest
elif [ "$set" = first ]; then
    unit='!second-case' e2e=journey debian13=false budget=${jvm_budget[first]}
elif [ "$set" = rest ]; then
    unit=second-case e2e='!journey' repeated=drivers budget=${jvm_budget[rest]}
    mapfile -t modules < <(grep -rl @SecondCase ./*/*/src/test/java | cut -d / -f 2,3 | sort -u)
    modules+=(testing/e2e)
    for tag in $([ "$base" = none ] || scripts/unaffected-tests.sh "$base"); do
        echo "dev: the tests tagged '$tag' do not run, because their inputs are unchanged; --base=none runs them."
        e2e+=" & !$tag"
    done
    mkdir -p target
    if [ "$base" != none ] && scripts/changed-files.sh "$base" >target/changed-files 2>/dev/null; then
        echo "dev: tests marked @WhenChanged run only if target/changed-files affects them; --base=none runs them all."
        arguments+=("-Dqueztl.test.changed=$PWD/target/changed-files")
    fi
fi
if $only_e2e; then
    debian13=false
    modules=(testing/e2e)
fi
if [ -z "$names" ] && [ "$set" != first ]; then
    arguments+=(-Dqueztl.leases.skip=false "-Dqueztl.leases.groups=$e2e & leases")
    e2e+=' & !leases'
fi
! $debian13 || arguments+=(-Dqueztl.debian13.skip=false "-Dqueztl.debian13.groups=$repeated")
# The user's own options come last, and so win.
arguments=("-Dqueztl.unit.groups=$unit" "-Dqueztl.e2e.groups=$e2e"
    "-Dqueztl.test.cache=${XDG_CACHE_HOME:-$HOME/.cache}" "${arguments[@]}")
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
[ ! -d target/nodejs/bin ] || PATH=$PWD/target/nodejs/bin:$PATH
wait $!
$installed || [ "${CI:-}" != true ]

# Cached guests and translations stay for the next run; images would look like leaks.
rm -rf ./*/*/target/surefire-reports* target/evidence target/test-cache/*/queztl/{images,layers,logs,runs,steps}
: >$costs
status=0
if [ -z "$names" ] && ! $own_modules; then
    set_up </dev/null >target/test-setup.log 2>&1 &
fi
maven --fail-at-end test "${arguments[@]}" || status=$?
wait
if ! summarize && [ -n "$names" ] && [ $status -eq 0 ]; then
    refuse "no test matches '$names'."
fi
if [ -n "$budget" ] && [ "$(started_jvms)" -gt "$budget" ]; then
    echo "dev: the tests have started $(started_jvms) JVMs, more than their budget of $budget. Find the classes" \
        "in $costs, and let them share a daemon, a cluster or a guest." >&2
    status=1
fi
$installed || echo "dev: some packages are missing (see above), so their tests were skipped." >&2
exit $status
