#!/bin/bash
# A new Debian with only git, curl and tar, to try the README's commands in. Needs root and mmdebstrap.
#
#   fresh-debian.sh create ROOT SUITE     installs it in the folder ROOT, with the account "user", and
#                                         fills ROOT.mirror with this host's JDK and Apache's Maven
#   fresh-debian.sh enter ROOT [COMMAND]  runs a command or a shell in it as root
#
# Inside, /srv/queztl.bundle is this checkout's HEAD for 'git clone', and QUEZTL_MAVEN_MIRROR is the URL of ROOT.mirror
# on loopback. QUEZTL_JDK_MIRROR and QUEZTL_JDK_SHA256 name the JDK there. /srv/checkout and /srv/jdk are this
# checkout with its build and this host's JDK, both read-only. No mount or process outlives 'enter'.
set -euo pipefail
root=$(realpath -m "${2:?usage: fresh-debian.sh create ROOT SUITE | enter ROOT [COMMAND]}")
mirror=$root.mirror
cd "$(dirname "$0")/../../.."
# shellcheck source=/dev/null
. scripts/jdk.sh
find_jdk

create() {
    mkdir -p "$mirror"
    # The new system reaches the network as this host does.
    apt-config dump Acquire::Check-Date Acquire::Check-Valid-Until Acquire::http::Proxy >"$mirror/apt.conf"
    mmdebstrap --quiet --variant=minbase --include=git,curl,ca-certificates --aptopt="$mirror/apt.conf" "$1" "$root"
    cp /etc/hosts "$root/etc/"
    cp -RL /usr/local/share/ca-certificates "$root/usr/local/share/"
    chroot "$root" sh -c 'PATH=/usr/sbin:/usr/bin; update-ca-certificates >/dev/null && useradd -m user'

    # Without the host's certificates, as in Temurin's archive.
    tar -C "$(dirname "$JAVA_HOME")" --dereference --exclude=cacerts --exclude=src.zip \
        -c "$(basename "$JAVA_HOME")" | gzip -1 >"$mirror/jdk.tar.gz"
    version=$(sed -n 's/.*archive=apache-maven-\(.*\)-bin.*/\1/p' scripts/fetch.sh)
    ./mvnw -B -q -N dependency:copy "-Dartifact=org.apache.maven:apache-maven:$version:tar.gz:bin" \
        "-DoutputDirectory=$mirror"
}

enter() {
    git bundle create -q "$root/srv/queztl.bundle" HEAD
    : >"$mirror/log"
    "$JAVA_HOME/bin/jwebserver" -b 127.0.0.1 -p 0 -d "$mirror" >"$mirror/log" 2>&1 &
    trap 'kill $!' EXIT
    until url=$(grep -o -m 1 'http://127.0.0.1:[0-9]*' "$mirror/log"); do
        [ $SECONDS -lt 120 ] || { cat "$mirror/log" >&2 && exit 1; }
        sleep 0.2
    done
    # Not chroot, in which Linux refuses user namespaces. The shell stays, as the init process.
    # shellcheck disable=SC2016
    env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root "TERM=${TERM:-dumb}" "QUEZTL_MAVEN_MIRROR=$url" \
        "QUEZTL_JDK_MIRROR=$url/jdk.tar.gz" "QUEZTL_JDK_SHA256=$(sha256sum <"$mirror/jdk.tar.gz" | cut -c 1-64)" \
        unshare --mount --pid --fork --kill-child bash -ec '
            mount --bind "$0" "$0"
            cd "$0"
            mkdir -p srv/checkout srv/jdk
            mount --bind -o ro "$1" srv/checkout
            mount --bind -o ro "$2" srv/jdk
            shift 2
            mount -t proc proc proc
            mount --rbind /sys sys
            mount --rbind /dev dev
            pivot_root . mnt
            umount --lazy /mnt
            cd /root
            "$@"
            exit' "$root" "$PWD" "$JAVA_HOME" "${@:-bash}"
}

case $1 in
    create) create "${3:?name a suite, such as bookworm}" ;;
    enter) enter "${@:3}" ;;
    *) echo "fresh-debian.sh: unknown command '$1'; expected create or enter." >&2 && exit 2 ;;
esac
