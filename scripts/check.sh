#!/bin/bash
# The checks of './dev check' that need no JVM: shellcheck, and the two checked-in binaries.
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C

mapfile -t scripts < <(
    {
        find . \( -name target -o -name .git \) -prune -o -type f -name '*.sh' -print
        grep -rnIE -m 1 --exclude-dir=target --exclude-dir=.git '^#!.*[/ ](ba)?sh$' . | sed -n 's/:1:#!.*//p'
    } | sed 's|^\./||' | sort -u | grep -vxFf scripts/shellcheck-exempt.txt
)
shellcheck "${scripts[@]}"
echo "dev: shellcheck passes ${#scripts[@]} scripts."

# Another compiler makes other bytes of the same source.
compiler=12.2.0
if [ "$(gcc -dumpfullversion)" != $compiler ] || [ "$(uname -m)" != x86_64 ]; then
    echo "dev: the checked-in binaries are NOT compared: that needs Debian 12's gcc $compiler for x86-64." >&2
    exit 0
fi
built=$(mktemp -d)
trap 'rm -rf "$built"' EXIT
scripts/agent.sh "$built"
for binary in resources/io/queztl/guests/stock/agent client/client; do
    if ! cmp -s "$built/${binary##*/}" "server/src/main/$binary"; then
        echo "dev: server/src/main/$binary differs from a build of its sources; run scripts/agent.sh." >&2
        exit 1
    fi
done
echo "dev: the agent and the pool client match their sources byte for byte."
