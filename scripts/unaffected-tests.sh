#!/bin/bash
# Prints the tags of the costly tests whose inputs a change does not touch; CI leaves these out.
#
#   usage: unaffected-tests.sh [BASE]
#
# The change is all that differs from the commit BASE, or else the last day's commits, the newest
# commit, and what is not committed. If git cannot tell, every test is affected.
set -euo pipefail
cd "$(dirname "$0")/.."

# A tag, and a regular expression for paths of its inputs.
inputs() {
    cat <<'INPUTS'
packaging (^|/)(pom\.xml|module-info\.java)$
packaging ^(queztl|mvnw|LICENSE)$|^(licenses|deploy/helm|frontends/stock)/
packaging ^scripts/(build|chart|environment|fetch|jdk|maven|package|release|site|train-.*|version)\.sh$
packaging ^frontends/(library|junit|testcontainers)/src/main/|^testing/e2e/(outside|containers)/
packaging /(AotCache|Bundle[A-Za-z]*|ClassPathJvm|JarCache|OwnJars|Packaged[A-Za-z]*|QueztlProgram)\.java$
packaging /e2e/(library/(OutsideProjectTest|Release)|deploy/OfflineTest)\.java$
kubernetes ^deploy/(helm/|testcontainers-pod)|^scripts/(chart|deps)\.sh$|/e2e/deploy/[A-Za-z]*Kubernetes[A-Za-z]*\.java$
nested-kvm ^vm/(kvm|machine)/|^vm/vmm/src/main/.*/(builder|vcpu)/|^vm/devices/src/main/.*/irq/
nested-kvm Kvm|^scripts/(bochs|debian-kernel|kvm-bed|qemu)\.sh$|/e2e/kvm/|/testkit/cpu/
vfio [Vv]fio|[Ii]ommu|^vm/devices/src/main/.*/pci/|^scripts/(debian-kernel|kvm-bed|qemu)\.sh$|/(KvmBed|KvmHost)\.java$
INPUTS
}

changed_files() {
    git ls-files --others --exclude-standard || return
    if [ -n "${1:-}" ]; then
        git diff --name-only --no-renames "$1" --
    else
        [ "$(git rev-parse --is-shallow-repository)" = false ] &&
            git diff --name-only --no-renames HEAD -- &&
            git log -m -1 --format= --name-only --no-renames &&
            git log -m --since='1 day ago' --format= --name-only --no-renames
    fi
}

changed=$(changed_files "$@" 2>/dev/null) || exit 0
! grep -qx scripts/unaffected-tests.sh <<<"$changed" || exit 0
for tag in $(inputs | cut -d ' ' -f 1 | uniq); do
    grep -qEf <(inputs | sed -n "s/^$tag //p") <<<"$changed" || echo "$tag"
done
