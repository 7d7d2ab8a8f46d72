#!/bin/sh
# Prints a folder with Bochs and its firmware, for scripts/kvm-bed.sh.
#
# The first call downloads Debian 13's source package with apt, which verifies it, and compiles it
# into the cache, in five minutes of one core. docs/inside/accelerators.md explains the corrections.
set -eu
here=$(cd "$(dirname "$0")/.." && pwd)
folder=${XDG_CACHE_HOME:-$HOME/.cache}/queztl/bochs
# shellcheck source=scripts/debian-13.sh
. "$here/scripts/debian-13.sh"

# Edits file $1 with the sed script $2, which must change it.
correct() {
    sed -i.before "$2" "$1"
    if cmp -s "$1" "$1.before"; then
        echo "$1 has no place for the correction '$2'." >&2
        exit 1
    fi
}

build() {
    sources=$PWD/bochs.sources
    sed 's/^Types: deb$/& deb-src/' "$here/testing/e2e/src/test/debian-13.sources" >"$sources"
    private_apt amd64 -o "Dir::Etc::sourcelist=$sources" --error-on=any update
    private_apt amd64 -o "Dir::Etc::sourcelist=$sources" --download-only source bochs
    private_apt amd64 download bochsbios vgabios
    for package in ./*.deb; do dpkg-deb -x "$package" firmware; done
    cp firmware/usr/share/bochs/BIOS-bochs-latest "$folder/bios.bin"
    cp firmware/usr/share/vgabios/vgabios.bin "$folder/"
    tar -xf bochs_*.orig.tar.xz --no-same-owner --strip-components=1

    # A guest's IF does not mask the host's interrupts.
    correct cpu/vmx.cc 's/in_vmx_guest = true;/& handleInterruptMaskChange();/'
    # The descriptor of posted interrupts is aligned to 64 bytes.
    correct cpu/vmx.cc 's/! IsValidPageAlignedPhyAddr(\(vm->pid_addr\))/\1 % 64 || ! IsValidPhyAddr(\1)/'
    # A virtual interrupt waits for the guest's IF.
    correct cpu/event.cc 's/is_pending(\(BX_EVENT_PENDING_VMX_VIRTUAL_INTR\))/is_unmasked_event_pending(\1)/'
    # A VM exit during the delivery of a virtual interrupt reports its vector.
    correct cpu/vapic.cc 's/vm->svi = vector;/& vm->idt_vector_info = vector;/'
    # A notification without a posted interrupt requests none; the function then returns -1.
    correct cpu/vapic.cc 's/= \(BX_CPU_THIS_PTR lapic->highest_priority_int(virr)\)/= BX_MAX(0, \1)/'
    # SYSRET loads a flat stack segment, as on Intel's CPUs.
    correct cpu/proc_ctrl.cc '/SS base, limit, attributes unchanged/c\
        auto &ss = BX_CPU_THIS_PTR sregs[BX_SEG_REG_SS].cache.u.segment;\
        ss.base = 0; ss.limit_scaled = 0xffffffff; ss.g = ss.d_b = 1;'
    # The cache of decoded instructions is large enough for a JVM and two kernels.
    correct cpu/icache.h '/^#define BxICache/s/1024/4096/'
    # The TLB caches the host kernel's accesses to user pages. SMAP stays exact for guests.
    correct cpu/paging.cc 's/if (BX_CPU_THIS_PTR cr4.get_SMAP())$/& if (BX_CPU_THIS_PTR in_vmx_guest)/'
    # Page walks need no division; the size is a power of two.
    correct memory/memory_stub.cc 's|addr / \(BX_MEM_THIS block_size\)|addr >> __builtin_ctz(\1)|'
    # HLT skips to the next timer.
    correct cpu/event.cc 's/BX_TICKN(10)/BX_TICKN(bx_pc_system.getNumCpuTicksLeftNextEvent())/'

    CFLAGS='-O2 -fno-pie' CXXFLAGS='-O2 -fno-pie' LDFLAGS=-no-pie sh ./configure --with-nogui \
        --disable-docbook --disable-readline --disable-stats --disable-assert-checks --enable-all-optimizations \
        --enable-x86-64 --enable-vmx=2 --enable-avx --enable-evex --enable-protection-keys --enable-x86-debugger \
        --enable-pci --disable-show-ips
    timeout 3000 make -j "$(nproc)" bochs
    mv bochs "$folder/"
}

mkdir -p "$folder"
exec 9<"$folder"
flock -w 3600 9
made=$(grep -v '^ *#' "$0" | cksum)
if [ "$(cat "$folder/made" 2>/dev/null)" != "$made" ]; then
    echo "dev: compiling Bochs; the output is in $folder/log." >&2
    rm -rf "$folder/work" "$folder/made"
    mkdir "$folder/work"
    trap 'echo "dev: cannot build Bochs:" >&2; tail -n 5 "$folder/log" >&2' EXIT
    (cd "$folder/work" && build) >"$folder/log" 2>&1 </dev/null
    trap - EXIT
    rm -rf "$folder/work"
    echo "$made" >"$folder/made"
fi
echo "$folder"
