#!/bin/sh
# A machine with a real /dev/kvm for tests, on any host: QEMU emulates AMD's SVM with nested paging, and
# Debian's kernel in it has KVM. Slow: a JVM starts in 5 seconds, a guest boots in 15.
#
#   scripts/kvm-bed.sh FOLDER     runs 'sh job.sh' in a copy of FOLDER there, with java on the PATH;
#                                 prints what it prints, and ends with its status; a file disk.img
#                                 in FOLDER is no part of the copy, but the disk /dev/vdc
#   scripts/kvm-bed.sh --java     prints the folder of the machine's Java, which also runs outside
#
# If KVM_BED_QUEZTL is set to a command, such as ./queztl, that command runs the machine instead of
# QEMU, on Queztl's own CPU with SVM. If KVM_BED_BOCHS is set to a CPU model of Bochs, such as
# corei7_skylake_x, Bochs runs it, with Intel's VMX. Other variables:
#
#   KVM_BED_CPU       the machine's CPU model, for QEMU's -cpu or Queztl's --cpu
#   KVM_BED_EMULATOR  another QEMU than the host's, such as scripts/qemu.sh
#   KVM_BED_QEMU      more arguments for QEMU
#   KVM_BED_APPEND    more options for the machine's kernel
#   KVM_BED_MODULES   kernel modules to load before the job, with those that they depend on
#
# The machine is built on first use, in target/kvm-bed, from packages that apt-get fetches and this
# JDK. Root is not needed.
set -eu
if [ "$*" = --java ]; then
    job=
elif [ $# = 1 ] && [ -f "$1/job.sh" ]; then
    job=$(cd "$1" && pwd)
else
    echo "usage: scripts/kvm-bed.sh FOLDER, with a job.sh in it" >&2
    exit 2
fi
cd "$(dirname "$0")/.."
. scripts/jdk.sh
. scripts/debian-kernel.sh
find_jdk || exit 125
export PATH="$PATH:/usr/sbin:/sbin"
for tool in qemu-system-x86_64 apt-get dpkg-deb mke2fs cpio; do
    command -v $tool >/dev/null || {
        echo "kvm-bed: $tool was not found; './dev deps' installs what tests need." >&2
        exit 125
    }
done
bed=$PWD/target/kvm-bed
mkdir -p "$bed"
exec 9>"$bed/lock"
if command -v flock >/dev/null; then flock 9; fi

# The init script: it loads the drivers, mounts the disk, unpacks the job and runs it.
first_program() {
    cat <<'INIT'
#!/bin/busybox sh
B=/bin/busybox
$B mount -t proc p /proc; $B mount -t sysfs s /sys; $B mount -t devtmpfs d /dev
# KVM takes the TSC's frequency when it loads. If the kernel corrects that later by more than 250 ppm,
# as on a busy host, the timers of KVM's guests come ever later. So wait for the final frequency.
for try in $($B seq 100); do
    $B grep -q early /sys/devices/system/clocksource/clocksource0/current_clocksource || break
    $B sleep 0.1
done
for m in /lib/*.ko; do $B insmod $m; done
[ ! -f /ide-disks ] || . /ide-disks
$B mount -t ext4 -o ro /dev/vda /mnt || $B poweroff -f
for d in job tmp run root; do $B mount -t tmpfs t /mnt/$d; done
for d in dev proc sys; do $B mount --move /$d /mnt/$d; done
$B ip link set lo up
$B tar xf /mnt/dev/vdb -C /mnt/job
PATH=/bin:/jre/bin HOME=/root $B chroot /mnt /bin/sh -c 'cd /job; for m in .modules/*.ko; do [ ! -f $m ] || insmod $m; done
sh job.sh 2>&1; echo "kvm-bed: status $?"'
$B stty -echo # waits until all is printed
$B poweroff -f
INIT
}

# Copies module $1 into folder $2 after those that it depends on, unless it is built in or among the
# files that $loaded lists. They are loaded in the order of their file names.
add_module() (
    pattern=$(echo "$1" | sed 's/[-_]/[-_]/g').ko
    ! grep -q "/$pattern$" "$bed/modules/modules.builtin" || exit 0
    file=$(find "$bed/modules" -name "$pattern")
    [ -f "$file" ] || {
        echo "kvm-bed: the kernel has no module '$1'." >&2
        exit 125
    }
    for needed in $(tr '\0' '\n' <"$file" | sed -n 's/^depends=//p' | tr , ' '); do
        add_module "$needed" "$2"
    done
    if ! { find "$2" && echo "$loaded"; } | grep -q "/...-$pattern$"; then
        cp "$file" "$2/$((100 + $(find "$2" -type f | wc -l)))-${file##*/}"
    fi
)
loaded=

make_bed() {
    work=$bed/work
    rm -rf "$work"
    mkdir -p "$work/debs" "$work/d" "$work/ini" "$work/root"
    # shellcheck disable=SC2046
    (cd "$work/debs" && apt-get -q download $(kernel_packages linux-image-cloud-amd64) busybox-static libc6)
    for package in "$work"/debs/*.deb; do dpkg-deb -x "$package" "$work/d"; done
    kernel=$(kernel_file "$work/d")
    cp "$kernel" "$bed/vmlinuz"
    rm -rf "$bed/root.img" "$bed/modules" "$bed/jre"
    mv "$work"/d/lib/modules/* "$bed/modules"
    find "$bed/modules" -name '*.ko.xz' -exec xz -df {} +
    (
        cd "$work/ini"
        mkdir -p bin dev proc sys mnt lib
        cp "$(find ../d -path '*bin/busybox' -type f)" bin/busybox
        for module in virtio_pci virtio_blk kvm-amd; do add_module "$module" lib; done
        # kvm-amd loads only if the vendor is AMD (2) or Hygon (9). Tests give the CPU Intel's name
        # (0), so that takes Hygon's place, and the module loses its signature.
        perl -0777 -pi -e 's/~Module signature appended~\n\z//
            if s/(\x3c\x02\x74.{1,12}?\x3c)\x09/$1\x00/s' lib/*-kvm-amd.ko
        first_program >init
        chmod +x init
        find . | cpio -o -H newc --quiet >"$bed/initrd"
    )
    (
        cd "$work/root"
        mkdir -p bin lib64 etc lib job tmp run root dev proc sys
        cp ../ini/bin/busybox bin/
        for name in $(bin/busybox --list); do [ -e "bin/$name" ] || ln -s busybox "bin/$name"; done
        cp -L ../d/lib/x86_64-linux-gnu/lib*.so.? lib/
        cp -L ../d/lib64/ld-linux-x86-64.so.2 lib64/
        echo 'root:x:0:0:root:/root:/bin/sh' >etc/passwd
        "$JAVA_HOME/bin/jlink" --generate-cds-archive --strip-debug --no-man-pages --no-header-files --output jre --add-modules \
            java.base,java.desktop,java.logging,java.management,java.net.http,java.xml,jdk.jfr,jdk.management,jdk.unsupported
    )
    mke2fs -q -t ext4 -O ^has_journal -m 0 -d "$work/root" "$bed/root.img" 256M
    mv "$work/root/jre" "$bed/jre"
    rm -rf "$work"
}

# A machine built by an identical script and JDK can be reused.
made=$(sed "/^# A machine built by/,\$d" scripts/kvm-bed.sh | cat - scripts/debian-kernel.sh "$JAVA_HOME/release" | cksum)
if [ "$(cat "$bed/made" 2>/dev/null)" != "$made" ]; then
    make_bed >"$bed/log" 2>&1 </dev/null || {
        echo "kvm-bed: cannot build the test machine; the end of $bed/log:" >&2
        tail -n 5 "$bed/log" >&2
        exit 125
    }
    echo "$made" >"$bed/made"
fi

if [ -z "$job" ]; then
    echo "$bed/jre"
    exit
fi

rm -rf "$bed/more"
mkdir -p "$bed/more/.modules"
loaded=$(cpio -t --quiet <"$bed/initrd")
for module in ${KVM_BED_MODULES:-}; do add_module "$module" "$bed/more/.modules"; done
tar cf "$bed/job.tar" --exclude=./disk.img -C "$job" . -C "$bed/more" .modules
# Without 'tsc=reliable' the kernel finds the emulated CPUs' counters out of sync, which degrades
# KVM's clock.
append='console=ttyS0 panic=-1 quiet mitigations=off cryptomgr.notests tsc=reliable no_timer_check'
append="$append ${KVM_BED_APPEND:-}"
time_limit='timeout --foreground -k 10 7200'

run_queztl() {
    set --
    if [ -f "$job/disk.img" ]; then set -- --disk "$job/disk.img,format=raw"; fi
    # shellcheck disable=SC2086 # it is a command with its arguments
    $time_limit $KVM_BED_QUEZTL run --accel software --cpu "${KVM_BED_CPU:-max,+svm}" --memory 2G --cpus 2 \
        --disk "$bed/root.img,format=raw,ro" \
        --disk "$bed/job.tar,format=raw,ro" "$@" --kernel "$bed/vmlinuz" --initrd "$bed/initrd" \
        --append "$append"
}

# CPU 0 stays unused; docs/inside/accelerators.md says why.
run_qemu() {
    set --
    if [ -f "$job/disk.img" ]; then set -- -drive "file=$job/disk.img,format=raw,if=virtio"; fi
    # shellcheck disable=SC2086 # it is a list of arguments
    $time_limit "${KVM_BED_EMULATOR:-qemu-system-x86_64}" -accel tcg,thread=multi \
        -cpu "${KVM_BED_CPU:-max,+svm,+npt}" -M q35 -m 2G \
        -smp 3 -nic none -display none -monitor none -serial stdio -no-reboot ${KVM_BED_QEMU:-} \
        -drive "file=$bed/root.img,format=raw,if=virtio,readonly=on" \
        -drive "file=$bed/job.tar,format=raw,if=virtio,readonly=on" "$@" \
        -kernel "$bed/vmlinuz" -initrd "$bed/initrd" -append "isolcpus=0 $append"
}

# Bochs loads no kernel and has no VirtIO, so this writes boot.img, with SYSLINUX and other drivers.
# $1 has more options for the kernel.
make_boot_disk() {
    mkdir ini
    (
        cd ini
        cpio -i --quiet <"$bed/initrd"
        rm lib/*
        loaded=
        for module in ata_piix sd_mod kvm-intel; do add_module "$module" lib; done
        cat >ide-disks <<'DISKS'
for disk in vda=0:0:1:0 vdb=1:0:0:0 ${more_disks:-}; do
    for try in $($B seq 100); do
        name=$($B ls /sys/bus/scsi/devices/${disk#*=}/block 2>/dev/null) &&
            $B head -c 1 /dev/$name >/dev/null 2>&1 && break
        $B sleep 0.1
    done
    $B ln -s $name /dev/${disk%=*}
done
DISKS
        find . | cpio -o -H newc --quiet >../initrd
    )
    echo "default vmlinuz initrd=initrd $1 ${append#console=* }" >syslinux.cfg
    mformat -i boot.img -C -t 128 -h 16 -s 63 ::
    mcopy -i boot.img "$bed/vmlinuz" initrd syslinux.cfg ::
    syslinux --install boot.img
}

# docs/inside/accelerators.md explains these settings.
run_bochs() {
    bochs=$(scripts/bochs.sh)
    rm -rf "$bed/bochs" "$bed"/*.lock
    mkdir "$bed/bochs"
    cd "$bed/bochs"
    kilohertz=500000
    options="console=ttyS0,115200 reboot=triple tsc_early_khz=$kilohertz"
    truncate -s '>1M' ../job.tar # a disk needs a whole cylinder
    echo '0x1a0 0 0 1 0 0 0 0' >msrs # IA32_MISC_ENABLE, with fast strings
    cat >bochsrc <<SETTINGS
romimage: file="$bochs/bios.bin", options=fastboot
vgaromimage: file="$bochs/vgabios.bin"
cpu: model=$KVM_BED_BOCHS, ips=${kilohertz}000, reset_on_triple_fault=0, msrs=msrs
memory: guest=2040, host=2040
clock: sync=none, time0=utc
pci: enabled=1, chipset=i440fx
ata0-master: type=disk, path=boot.img
ata0-slave: type=disk, path=../root.img
ata1: enabled=1, ioaddr1=0x170, ioaddr2=0x370, irq=15
ata1-master: type=disk, path=../job.tar
boot: disk
com1: enabled=1, mode=file, dev=/dev/fd/3
speaker: enabled=0
info: action=ignore
error: action=ignore
panic: action=fatal
SETTINGS
    if [ -f "$job/disk.img" ]; then
        ln -s "$job/disk.img" disk.img
        echo 'ata1-slave: type=disk, path=disk.img' >>bochsrc
        options="$options more_disks=vdc=1:0:1:0"
    fi
    make_boot_disk "$options"
    # Its RAM gets huge pages. Its status is 1 after a power-off, too.
    GLIBC_TUNABLES=glibc.malloc.hugetlb=1 $time_limit \
        "$bochs/bochs" -q -f bochsrc 3>&1 >log 2>&1 || grep -q 'soft power off' log || tail -n 40 log >&2
}

if [ -n "${KVM_BED_BOCHS:-}" ]; then
    run_bochs
elif [ -n "${KVM_BED_QUEZTL:-}" ]; then
    run_queztl
else
    run_qemu
fi </dev/null | sed -u 's/\r$//' | tee "$bed/output"
status=$(sed -n 's/^kvm-bed: status //p' "$bed/output" | tail -n 1)
exit "${status:-125}"
