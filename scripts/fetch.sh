#!/bin/sh
# 'fetch.sh jdk' and 'fetch.sh maven' download that tool into the user's cache, without root: a JDK with apt,
# else with conda, else as its maker's archive. docs/reference/variables.md has the settings.
#
# Each run works in a folder of its own. Its last step creates the link by which others find the tool,
# so nothing that is incomplete is ever used. Every message is a line that starts with "queztl: ".
set -eu
scripts=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=/dev/null
. "$scripts/jdk.sh"
# shellcheck source=/dev/null
. "$scripts/maven.sh"
exec </dev/null >&2
export LC_ALL=C

# The checksums are those of Adoptium's container images (github.com/adoptium/containers).
describe_jdk() {
    title="JDK $QUEZTL_JAVA" name=jdk-$QUEZTL_JAVA setting=QUEZTL_JDK
    mirror=${QUEZTL_JDK_MIRROR:-} own_checksum=${QUEZTL_JDK_SHA256:-}
    by_hand="install $title and set JAVA_HOME"
    apt_package=openjdk-$QUEZTL_JAVA-jdk-headless apt_parts="openjdk-$QUEZTL_JAVA-jre-headless"
    apt_home="usr/lib/jvm/java-$QUEZTL_JAVA-openjdk-*"
    conda_package=openjdk=$QUEZTL_JAVA conda_option='' conda_home=lib/jvm conda_megabytes=175
    system=linux
    for loader in /lib/ld-musl-*; do
        if [ -e "$loader" ] && ! getconf GNU_LIBC_VERSION >/dev/null 2>&1; then system=alpine-linux; fi
    done
    machine=$(uname -m)
    [ "$machine" != x86_64 ] || machine=x64
    case $(uname -s)-$machine-$system in
        Linux-x64-linux) checksum=69264a7a211bf5029830d07bc3370f879769d62ebc5b5488e90c9343a2da0e1f ;;
        Linux-aarch64-linux) checksum=3e4287cb98870ba824ed698854bdc27cff984254caf66dd12cc291e7bfdde26b ;;
        Linux-x64-alpine-linux) checksum=51c2415b370aac7c3796b0c4663c8fcf91bc22d76f03df95b25fa5667cb5fdd8 ;;
        Linux-aarch64-alpine-linux) checksum=6ed368e93049d3b188c045fce0b20953bbea92fe0614dbbf4d3fd8daad7be3b2 ;;
        *) checksum= ;;
    esac
    site=https://github.com/adoptium/temurin25-binaries/releases/download/jdk-25.0.3%2B9
    archive=OpenJDK25U-jdk_${machine}_${system}_hotspot_25.0.3_9.tar.gz megabytes=140
}

describe_maven() {
    title=Maven name=maven-3.10 setting=QUEZTL_MAVEN
    mirror=${QUEZTL_MAVEN_MIRROR:-} own_checksum=${QUEZTL_MAVEN_SHA256:-}
    by_hand="install Maven 3.10 or newer"
    apt_package= # Debian's and Ubuntu's are too old.
    conda_package='maven>=3.10,<4' conda_option=--no-deps conda_home=opt/maven conda_megabytes=9
    checksum=b1700e1b386c37af31b844749c33b478b7074646af6bd7f399eede47538176a1
    site=https://archive.apache.org/dist/maven/maven-3/3.10.3/binaries
    archive=apache-maven-3.10.3-bin.tar.gz megabytes=9
}

has() { command -v "$1" >/dev/null 2>&1; }

# Prints a message, without the password that a URL in it may have.
say() { printf 'queztl: %s\n' "$*" | sed 's|://[^/ ]*@|://|g'; }

# Ends with the error $1 and the advice $2. A full disk is the cause of whatever else has failed.
fail() {
    free=$(df -Pk "$tool_cache" 2>/dev/null | sed -n '2s/.* \([0-9][0-9]*\)  *[0-9]*% .*/\1/p')
    if [ -n "$work" ] && [ "${free:-1024}" -lt 1024 ]; then
        set -- "the disk of $tool_cache is full" "free some space, or set XDG_CACHE_HOME to another disk"
    fi
    say "cannot get $title: $1; $2."
    exit 1
}

# Runs a command for at most $1 seconds, with its output in $log. If it fails, sets reason.
# It runs in the background because the shell handles a signal only between commands and in 'wait'.
step() {
    timeout "$@" >"$log" 2>&1 8>&- &
    child=$!
    status=0
    wait "$child" || status=$?
    child=
    [ "$status" -ne 0 ] || return 0
    reason=$(grep -v -e '^ *$' -e '^[[:space:]]*at ' "$log" | tail -n 1 | tr -cd ' -~' | cut -c 1-300)
    reason=${reason:-exit status $status}
    [ "$status" -ne 124 ] || reason="not finished after $1 s"
    return 1
}

# Runs a command that downloads into $downloads, with progress on a terminal.
download() {
    if [ -t 2 ]; then
        while sleep 1 && kill -0 $$; do
            printf '\r%s MB written' "$(($(du -sk "$downloads" | cut -f 1) * 1024 / 1000000))" >&3
        done 3>&2 2>/dev/null 8>&- &
        ticker=$!
    fi
    step 3600 "$@" || true
    if [ -n "$ticker" ]; then
        kill "$ticker"
        ticker=
        printf '\r%20s\r' ''
    fi
    return "$status"
}

# Gives the next source empty folders.
start_afresh() {
    downloads=$work/downloads files=$work/files log=$work/log
    rm -rf "$downloads" "$files"
    mkdir -p "$downloads" "$files" 2>/dev/null ||
        fail "cannot write to $tool_cache" "set XDG_CACHE_HOME to a writable folder"
}

# Checks that the tool in the folder $1 runs here, and sets home to that folder.
accept() {
    home=$1
    if [ "$title" = Maven ]; then
        reason="it is not a Maven 3.10 or newer that runs on $JAVA_HOME"
        maven_fits "$home/bin/mvn"
    else
        step 300 "$home/bin/java" -XX:TieredStopAtLevel=1 "$scripts/HostCertificates.java" || return 1
        reason="it is not a $title or newer"
        jdk_fits "$home" javac
    fi
}

# apt verifies packages with the host's keys. Its state is private, so it needs no root.
from_apt() {
    say "looking for $apt_package in apt's package lists."
    mkdir -p "$downloads/lists/partial" "$downloads/cache/archives/partial"
    # As root, the host's hooks would clean the host's cache.
    printf '#clear APT::Update::%s;\n' Pre-Invoke Post-Invoke Post-Invoke-Success >"$downloads/hooks.conf"
    set -- -q -c "$downloads/hooks.conf" -o "Dir::State::lists=$downloads/lists" -o "Dir::Cache=$downloads/cache" \
        -o Dir::State::status=/dev/null -o Debug::NoLocking=1 -o APT::Sandbox::User=root \
        -o Acquire::Languages=none -o Acquire::Retries=1 -o Acquire::http::Timeout=30
    # One source that fails does not keep the others from having the package.
    download apt-get "$@" update || true
    trouble=$(sed -n 's/^[EW]: //p' "$log" | head -n 1)
    packages=$(apt-cache "$@" depends --recurse --important "$apt_package" 2>/dev/null |
        grep -x -e "$apt_package" -e "$apt_parts")
    reason=${trouble:-it has no such package}
    [ -n "$packages" ] || return 1
    # shellcheck disable=SC2086
    set -- "$@" download $packages
    cd "$downloads"
    step 300 apt-get --print-uris "$@" || return 1
    bytes=0 origin=
    while read -r uri _ size _; do
        case $uri in \'*) bytes=$((bytes + size)) origin=${uri#\'} ;; esac
    done <"$log"
    say "downloading $apt_package and its parts ($((bytes / 1000000)) MB) with apt from ${origin%%/pool/*}"
    download apt-get "$@" || return 1
    for package in ./*.deb; do
        step 600 dpkg-deb -x "$package" "$files" || return 1
    done
    # The packages link to their configuration in /etc.
    find "$files" -type l -lname '/*' | while IFS= read -r path; do
        target=$files$(readlink "$path")
        [ ! -e "$target" ] || { rm "$path" && cp -R "$target" "$path"; } || exit 1
    done 2>/dev/null || { reason="cannot write to $files" && return 1; }
    # shellcheck disable=SC2086
    accept "$files"/$apt_home
}

# conda verifies packages with the checksums in the channel's index.
from_conda() {
    say "downloading $conda_package (about $conda_megabytes MB) with $source from conda-forge"
    rm -rf "$files"
    download env "CONDA_PKGS_DIRS=$downloads" CONDA_REGISTER_ENVS=false \
        "$source" create -q -y -p "$files" --override-channels -c conda-forge \
        ${conda_option:+"$conda_option"} "$conda_package" && accept "$files/$conda_home"
}

from_archive() {
    case $mirror in
        '') url=$site/$archive ;;
        *.tar.gz | *.tgz) url=$mirror ;;
        *) url=${mirror%/}/$archive ;;
    esac
    [ -n "$checksum$own_checksum" ] || fail "no archive is known for $(uname -sm)" "$by_hand"
    if has curl; then
        set -- curl -fsSL --connect-timeout 30 --speed-limit 1000 --speed-time 60 --retry 2 \
            -o "$downloads/archive" --url "$url"
    elif has wget; then
        # The wget of Debian's busybox crashes on -T.
        limits=
        if wget --version >/dev/null 2>&1; then limits='-nv -T 60 -t 3'; fi
        # shellcheck disable=SC2086
        set -- wget $limits -O "$downloads/archive" -- "$url"
    else
        fail "neither curl nor wget is installed" "install one of them, or $by_hand"
    fi
    for gzip in gzip 'busybox gzip' 'python3 -m gzip' ''; do
        [ -n "$gzip" ] || fail "gzip is not installed" "install it, or $by_hand"
        if has "${gzip%% *}"; then break; fi
    done
    size=" (about $megabytes MB)"
    [ -z "$own_checksum" ] || size=
    say "downloading $title$size from $url"
    # No server can send more than 1 GiB, which is this many blocks.
    download sh -c 'ulimit -f 2097152 2>/dev/null; exec "$@"' sh "$@" ||
        fail "the download of $url failed ($reason)" \
            "check the network, set ${setting}_MIRROR to a mirror, or $by_hand"
    expected=$(printf %s "${own_checksum:-$checksum}" | tr A-F a-f)
    actual=$(sha256sum <"$downloads/archive" | cut -d ' ' -f 1)
    [ "$actual" = "$expected" ] || fail "$url has the SHA-256 $actual instead of $expected" \
        "try again, or set ${setting}_SHA256 if your mirror has another build"
    say "verified the SHA-256 of its $(($(wc -c <"$downloads/archive"))) bytes."
    # shellcheck disable=SC2016
    step 600 sh -c '$0 -d <"$1" | tar -xof - -C "$2"' "$gzip" "$downloads/archive" "$files" ||
        fail "cannot unpack $url ($reason)" "$by_hand"
    accept "$files"/* || fail "the content of $url does not work here ($reason)" "$by_hand"
}

is_complete() {
    if [ "$title" = Maven ]; then [ -x "$link/bin/mvn" ]; else jdk_fits "$link" javac; fi
}

# Waits for a run that downloads the same tool. Without flock both download, and the first link stays.
take_turn() {
    has flock || return 0
    exec 8<"$tool_cache"
    waited=0
    until refusal=$(flock -n 8 2>&1) || [ -n "$refusal" ]; do
        [ "$waited" -gt 0 ] || say "waiting for another download into $tool_cache."
        [ "$waited" -lt 3600 ] || fail "another download has run for an hour" "end it and try again"
        waited=$((waited + 1))
        sleep 1
    done
}

# Removes the folder $1 unless the link points into it.
discard() {
    case $(readlink "$link" || true) in "${1##*/}"/*) ;; *) rm -rf "$1" ;; esac
}

clean_up() {
    for process in $child $ticker; do kill "$process" 2>/dev/null || true; done
    wait
    discard "$work"
}

case ${1:-} in
    jdk) describe_jdk ;;
    maven) describe_maven ;;
    *) say "usage: fetch.sh jdk|maven" && exit 2 ;;
esac
tool_cache='' work='' child='' ticker=''
set_tool_cache
link=$tool_cache/$name
case ${QUEZTL_FETCH_TOOLS:-on} in
    on) ;;
    off) fail "none is installed, and QUEZTL_FETCH_TOOLS=off forbids a download" "$by_hand" ;;
    *) fail "QUEZTL_FETCH_TOOLS is '$QUEZTL_FETCH_TOOLS'" "set it to on or off" ;;
esac
for program in tar sha256sum timeout; do
    has $program || fail "$program is not installed" "install it, or $by_hand"
done
if ! mkdir -p "$tool_cache" 2>/dev/null || [ ! -w "$tool_cache" ]; then
    fail "cannot write to $tool_cache" "set XDG_CACHE_HOME to a writable folder"
fi
take_turn
if is_complete; then exit 0; fi
if [ -h "$link" ] && [ ! -e "$link" ]; then rm -f "$link"; fi
# The folders of killed runs.
for folder in "$link.$(uname -n)".*; do
    kill -0 "${folder##*.}" 2>/dev/null || discard "$folder"
done

work=$link.$(uname -n).$$
trap clean_up EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM
say "this host has no suitable $title; getting one into $tool_cache (QUEZTL_FETCH_TOOLS=off forbids this)."
sources=
if [ -z "$mirror$own_checksum" ]; then
    if [ -n "$apt_package" ] && has apt-get && has dpkg-deb; then sources=apt; fi
    for program in micromamba mamba conda; do
        if has $program; then sources="$sources $program" && break; fi
    done
fi
for source in $sources archive; do
    start_afresh
    case $source in
        apt) from_apt && break ;;
        archive) from_archive && break ;;
        *) from_conda && break ;;
    esac
    say "$source did not deliver $title: ${reason%.}."
done
cd "$tool_cache"
rm -rf "$downloads" "$log"
sync -f "$work" 2>/dev/null || true
ln -sn "${home#"$tool_cache"/}" "$link" 2>/dev/null || true
is_complete || fail "something else is in its place" "remove $link and try again"
say "$title is in $link."
