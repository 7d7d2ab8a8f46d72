#!/bin/bash
# Installs the Debian packages that this host lacks, as root or by sudo. Options choose the groups:
#
#   --check   for './dev check'
#   --docs    for './dev docs'
#   --first   for './dev test', with those of --docs, because later tests reuse its package
#   --rest    for './dev test --rest', with those of --first
#   --soak    for './dev soak', with those of --rest and the packages of the long tests
#   --all     every group, and Bochs, which takes minutes to compile
#
# The default is what CI needs: --check --rest.
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH=$PATH:/usr/sbin:/sbin

# The group, a command or file that it uses, and the package that has it. LLVM is a version number.
tools() {
    cat <<'TOOLS'
check shellcheck shellcheck
check gcc gcc
check /usr/include/stdio.h libc6-dev
check /usr/include/CL/cl.h opencl-c-headers
docs mkdocs mkdocs
first iasl acpica-tools
first objdump binutils
first gcc gcc
first /usr/include/stdio.h libc6-dev
first make make
first flex flex
first bison bison
first bc bc
first /usr/include/libelf.h libelf-dev
first cpio cpio
first docker-registry docker-registry
first debugfs e2fsprogs
first sfdisk fdisk
first isoinfo genisoimage
first chromium chromium
first curl curl
first git git
first ssh openssh-client
first gpg gpg
first gpg-agent gpg-agent
first gpgv gpgv
first qemu-system-x86_64 qemu-system-x86
first xz xz-utils
first python3 python3-minimal
first nbdkit nbdkit
first qemu-img qemu-utils
first mformat mtools
first ip iproute2
first passt passt
first tcpdump tcpdump
first /bin/busybox busybox-static
first script bsdutils
first clang-LLVM clang-LLVM
first opt-LLVM llvm-LLVM
first llvm-spirv-LLVM llvm-spirv-LLVM
first clinfo clinfo
first /usr/lib/x86_64-linux-gnu/libOpenCL.so ocl-icd-opencl-dev
first /etc/OpenCL/vendors/pocl.icd pocl-opencl-icd
first /usr/lib/python3/dist-packages/pyopencl python3-pyopencl
first musl-gcc musl-tools
first /usr/lib/python3/dist-packages/yaml python3-yaml
rest /usr/include/gnu/stubs-32.h gcc-multilib
rest docker-compose docker-compose
rest ceph-mon ceph-mon
rest ceph-osd ceph-osd
rest ceph-mgr ceph-mgr
rest rbd ceph-common
rest debootstrap debootstrap
rest mmdebstrap mmdebstrap
rest time time
rest sqlite3 sqlite3
rest perl perl
rest openssl openssl
rest fio fio
rest grub-mkimage grub-common
rest /usr/lib/grub/i386-pc/boot.img grub-pc-bin
rest /usr/lib/grub/x86_64-efi/linux.mod grub-efi-amd64-bin
rest xorriso xorriso
rest /usr/share/seabios/bios-256k.bin seabios
rest /usr/share/OVMF/OVMF_VARS_4M.fd ovmf
rest iperf3 iperf3
rest buildah buildah
rest podman podman
rest skopeo skopeo
rest runc runc
rest iptables iptables
rest /usr/lib/podman/netavark netavark
rest /usr/lib/podman/aardvark-dns aardvark-dns
rest /usr/lib/python3/dist-packages/docker python3-docker
rest umoci umoci
rest setcap libcap2-bin
rest restic restic
rest bindfs bindfs
rest systemd-analyze systemd
long zsh zsh
long fish fish
long dockerd docker.io
long containerd containerd
long /usr/lib/cni/bridge containernetworking-plugins
long numactl numactl
long kexec kexec-tools
long gdb gdb
long modprobe kmod
long newuidmap uidmap
long mkfs.exfat exfatprogs
long clpeak clpeak
long hashcat hashcat
long piglit piglit
long g++ g++
long syslinux syslinux
long /usr/lib/x86_64-linux-gnu/libucp.so.0 libucx0
long /usr/lib/x86_64-linux-gnu/qemu/block-rbd.so qemu-block-extra
TOOLS
}

[ $# -gt 0 ] || set -- --check --rest
groups=' '
for option; do
    case $option in
        --check) groups+='check ' ;;
        --docs) groups+='docs ' ;;
        --first) groups+='docs first ' ;;
        --rest) groups+='docs first rest ' ;;
        --soak) groups+='docs first rest long ' ;;
        --all) groups+='check docs first rest long bochs ' ;;
        *)
            echo "dev: unknown option '$option': expected --check, --docs, --first, --rest, --soak or --all." >&2
            exit 2
            ;;
    esac
done

has() { [ -e "$1" ] || command -v "$1" >/dev/null 2>&1; }

# Prints those of some packages that apt has. Each call can take a second.
offered_of() {
    LC_ALL=C apt-cache policy "$@" 2>/dev/null | awk -F : '/^[^ ]/ { name = $1 } /Candidate: [0-9]/ { print name }'
}

# Prints the version of LLVM to use: one that is installed, else one that apt has. The order is
# that of Toolchain.VERSIONS.
llvm_version() {
    local offered version versions=(15 19 18 17 16 14)
    for version in "${versions[@]}"; do
        if has "clang-$version" && has "llvm-spirv-$version"; then echo "$version" && return; fi
    done
    offered=$(offered_of "${versions[@]/#/clang-}" "${versions[@]/#/llvm-spirv-}" || true)
    for version in "${versions[@]}"; do
        if [ "$(grep -c -e "-$version\$" <<<"$offered")" = 2 ]; then echo "$version" && return; fi
    done
    echo 15
}

find_missing() {
    local group tool package
    missing=()
    while read -r group tool package; do
        if [[ $groups == *" $group "* && " ${missing[*]} " != *" $package "* ]] && ! has "$tool"; then
            missing+=("$package")
        fi
    done < <(tools | sed "s/LLVM/$(llvm_version)/g")
}

# install_from_conda FOLDER PROGRAM PACKAGE...: installs packages into target/FOLDER unless it has PROGRAM.
install_from_conda() {
    local folder=target/$1 program=$2
    shift 2
    [ ! -e "$folder/bin/$program" ] || return 0
    if ! has micromamba; then
        echo "dev: cannot install $* without micromamba on the PATH; their tests will not run." >&2
        return 0
    fi
    echo "dev: installing $* into $folder with micromamba."
    timeout 1800 micromamba create -q -y -p "$PWD/$folder" --override-channels -c conda-forge "$@" ||
        echo "dev: micromamba failed; the tests that need $* will not run." >&2
}

# Installing its package would start a server on all interfaces.
unpack_promtool() (
    mkdir -p target/prometheus && cd target/prometheus || exit
    [ ! -e usr/bin/promtool ] || [ ! -e usr/bin/prometheus ] || exit 0
    { timeout 600 apt-get download prometheus promtool || timeout 600 apt-get download prometheus; } >log 2>&1 &&
        for package in ./*.deb; do dpkg-deb -x "$package" . && rm "$package" || exit; done
)

install_from_apt() {
    local root=() offered=() unknown=() package log=target/deps.log
    if ! has apt-get; then
        echo "dev: this host has no apt-get; install its equivalents of: ${missing[*]}" >&2
        return 1
    fi
    if [ "$(id -u)" -ne 0 ]; then
        if ! has sudo || ! { sudo -n true 2>/dev/null || sudo -v; }; then
            echo "dev: cannot install packages without root or sudo; as root, run: apt-get install ${missing[*]}" >&2
            return 1
        fi
        root=(sudo)
    fi
    mkdir -p target
    "${root[@]}" apt-get update -qq -o Acquire::http::Timeout=30 >"$log" 2>&1 || true
    find_missing
    # One name that this release does not have would fail the whole installation.
    mapfile -t offered < <(offered_of "${missing[@]}")
    for package in "${missing[@]}"; do
        [[ " ${offered[*]} " == *" $package "* ]] || unknown+=("$package")
    done
    if [ ${#offered[@]} -gt 0 ]; then
        echo "dev: installing with apt-get (its output is in $log): ${offered[*]}"
        if ! "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
            -o DPkg::Lock::Timeout=600 "${offered[@]}" </dev/null >>"$log" 2>&1; then
            echo "dev: apt-get failed:" >&2
            tail -n 10 "$log" >&2
            return 1
        fi
        echo "dev: apt-get has finished after $SECONDS s."
    fi
    if [ ${#unknown[@]} -gt 0 ]; then
        echo "dev: apt offers no ${unknown[*]}; check its sources, or install them by hand." >&2
        return 1
    fi
}

if [[ $groups == *' check '* ]] && ! has actionlint; then
    install_from_conda actionlint actionlint actionlint
fi
if [[ $groups == *' docs '* ]] && ! has mkdocs && ! has apt-get; then
    install_from_conda mkdocs mkdocs 'mkdocs>=1.4,<2'
    PATH=$PATH:$PWD/target/mkdocs/bin
fi
if [[ $groups == *' rest '* ]]; then
    # Debian 12 has no Kubernetes servers, no buildx, no current Compose, Docker client or Node.js, and no rclone that serves S3.
    {
        has kube-apiserver || install_from_conda kubernetes kube-apiserver \
            etcd kubernetes-helm kubernetes-client=1.34 kubernetes-server=1.34
        install_from_conda docker-plugins docker-buildx docker-buildx docker-compose
        install_from_conda docker-cli docker 'docker-cli>=29'
        install_from_conda s3-server rclone 'rclone>=1.65'
        [[ $(node --version 2>/dev/null) =~ ^v(2[6-9]|[3-9][0-9])\. ]] || install_from_conda nodejs node 'nodejs>=26'
    } &
    trap wait EXIT
fi
if [[ $groups == *' long '* ]]; then
    install_from_conda minio minio minio-server
    install_from_conda coredns coredns coredns
fi
find_missing
[ ${#missing[@]} -eq 0 ] || install_from_apt
if [[ $groups == *' rest '* ]] && ! unpack_promtool; then
    echo "dev: cannot download promtool (see target/prometheus/log); run 'apt-get update'." >&2
    exit 1
fi
if [[ $groups == *' bochs '* ]]; then
    scripts/bochs.sh >/dev/null
fi
