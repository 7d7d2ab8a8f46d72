#!/bin/bash
# Prints the tags of the costly tests whose inputs a change does not touch; CI leaves these out.
#
#   usage: unaffected-tests.sh [BASE]
#
# changed-files.sh says what the change is. If git cannot tell, every test is affected.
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

changed=$(scripts/changed-files.sh "$@" 2>/dev/null) || exit 0
for tag in $(inputs | cut -d ' ' -f 1 | uniq); do
    grep -qEf <(inputs | sed -n "s/^$tag //p") <<<"$changed" || echo "$tag"
done
