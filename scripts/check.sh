#!/bin/bash
# The checks of './dev check' that follow its build: shellcheck, actionlint, the library's API, the
# generated reference, and the checked-in binaries.
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C

rm -rf frontends/library/api/target
MAVEN_OPTS="${MAVEN_OPTS:--XX:+UseSerialGC -XX:TieredStopAtLevel=1}" \
    ./mvnw -B -ntp -q -Dstyle.color=never -f frontends/library/api/pom.xml verify &
revapi=$!

mapfile -t scripts < <(
    {
        find . \( -name target -o -name .git \) -prune -o -type f -name '*.sh' -print
        grep -rnIE -m 1 --exclude-dir=target --exclude-dir=.git '^#!.*[/ ](ba)?sh$' . | sed -n 's/:1:#!.*//p'
    } | sed 's|^\./||' | sort -u | grep -vxFf scripts/shellcheck-exempt.txt
)
shellcheck "${scripts[@]}"
echo "dev: shellcheck passes ${#scripts[@]} scripts."

PATH=$PATH:$PWD/target/actionlint/bin
if command -v actionlint >/dev/null; then
    actionlint .github/workflows/*.yml
    echo "dev: actionlint passes the workflows."
else
    echo "dev: the workflows are NOT checked: install actionlint, or micromamba, which './dev check' installs it with." >&2
    [ "${CI:-}" != true ]
fi

scripts/reference.sh --check
echo "dev: the generated pages of docs/reference match the code."

wait $revapi
echo "dev: Revapi finds io.queztl compatible with the API in frontends/library/api."

# Another compiler produces different bytes from identical source.
compiler=12.2.0
if [ "$(gcc -dumpfullversion)" != $compiler ] || [ "$(uname -m)" != x86_64 ]; then
    echo "dev: the checked-in binaries are NOT compared: that needs Debian 12's gcc $compiler for x86-64." >&2
    [ "${CI:-}" != true ]
    exit
fi
built=$(mktemp -d)
trap 'rm -rf "$built"' EXIT
scripts/agent.sh "$built"
stock=service/guests/src/main/resources/io/queztl/guests/stock
linux=vm/linux/src/main/resources/io/queztl/linux
for binary in $stock/agent $stock/opencl.so $linux/broker $linux/confine.so frontends/cli/src/main/client/client; do
    if ! cmp -s "$built/${binary##*/}" "$binary"; then
        echo "dev: $binary differs from a build of its sources; run scripts/agent.sh." >&2
        exit 1
    fi
done
echo "dev: the agent, the OpenCL driver, the broker and the pool client match their sources byte for byte."
