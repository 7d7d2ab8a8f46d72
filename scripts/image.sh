#!/bin/bash
# Builds Queztl's container image as target/image/queztl.tar, without a daemon and without root.
# The archive is both an OCI layout and one of 'docker save'. See docs/inside/containers.md.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
export PATH=$PATH:/usr/sbin:/sbin

name=localhost/queztl
user=10001
# The launcher needs the shell and the GNU tools; BusyBox adds wget, tar, ps and others.
programs=(dash coreutils findutils grep sed libc-bin busybox-static tini)
libraries=(libc6 zlib1g librbd1)

out=$PWD/target/image
downloads=$out/downloads
work=$out/work
root=$work/root
layout=$work/layout
installed=usr/lib/queztl
time=${SOURCE_DATE_EPOCH:-$(date +%s)}

say() { echo "queztl: $*" >&2; }

# Runs a command with its output in a log, whose end is shown if the command fails.
quietly() {
    "$@" >"$work/step.log" 2>&1 </dev/null && return
    tail -n 8 "$work/step.log" >&2
    return 1
}

# Runs apt-get as on a system on which nothing is installed, and changes nothing on the host.
private_apt() {
    local sources=()
    if [ -n "${QUEZTL_APT_SOURCES:-}" ]; then
        sources=(-o "Dir::Etc::sourcelist=$(realpath "$QUEZTL_APT_SOURCES")" -o Dir::Etc::sourceparts=/nonexistent)
    fi
    mkdir -p "$downloads/apt/lists/partial" "$work/apt/archives/partial"
    : >"$work/apt/status"
    # The host's hooks would clean the host's cache.
    printf '#clear APT::Update::%s;\n' Pre-Invoke Post-Invoke Post-Invoke-Success >"$work/apt/conf"
    apt-get -q -y -c "$work/apt/conf" -o "Dir::State=$downloads/apt" -o "Dir::State::status=$work/apt/status" \
        -o "Dir::Cache=$work/apt" -o Debug::NoLocking=true -o Acquire::Languages=none \
        -o "APT::Sandbox::User=$(id -un)" "${sources[@]}" "$@"
}

# Unpacks the programs and all libraries. Other dependencies serve only installation scripts.
add_system() {
    local folder file package applet
    say "downloading the image's system packages ..."
    quietly private_apt update
    quietly private_apt install --download-only --no-install-recommends "${programs[@]}" "${libraries[@]}"
    mkdir -p "$root"/{dev,etc,proc,sys,run,tmp,var/lib/queztl,var/lib/dpkg/status.d}
    for folder in bin sbin lib lib64; do
        mkdir -p "$root/usr/$folder"
        ln -s "usr/$folder" "$root/$folder"
    done
    for file in "$work"/apt/archives/*.deb; do
        package=$(dpkg-deb --field "$file" Package)
        [[ $package == lib* || " ${programs[*]} ${libraries[*]} " == *" $package "* ]] || continue
        dpkg-deb --fsys-tarfile "$file" | tar -C "$root" -x --keep-directory-symlink --no-same-owner \
            --exclude=./usr/share/{man,info,locale,lintian} --exclude='changelog*'
        # Vulnerability scanners read this folder.
        dpkg-deb --field "$file" >"$root/var/lib/dpkg/status.d/$package"
    done
    ln -sf dash "$root/usr/bin/sh"
    for applet in $("$root/usr/bin/busybox" --list); do
        [ -e "$root/usr/bin/$applet" ] || [ -h "$root/usr/bin/$applet" ] || ln -s busybox "$root/usr/bin/$applet"
    done
    printf '%s\n' 'root:x:0:0::/:/bin/sh' "queztl:x:$user:$user::/var/lib/queztl:/bin/sh" >"$root/etc/passwd"
    printf '%s\n' root:x:0: "queztl:x:$user:" >"$root/etc/group"
    echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
    chmod 1777 "$root/tmp" "$root/var/lib/queztl"
}

# Adds the package, which has the stock kernel.
add_queztl() {
    local package
    package=$(scripts/package.sh --folder)
    cp -R "$package" "$root/$installed"
    rm -r "${root:?}/$installed/share"
    ln -s ../lib/queztl/queztl "$root/usr/bin/queztl"
    chmod -R u+w,a+rX "$root/$installed"
    SOURCE_DATE_EPOCH=$time scripts/train-aot.sh "$root/$installed" "/$installed"
}

environment=(
    PATH=/usr/bin:/usr/sbin LANG=C.UTF-8 HOME=/var/lib/queztl XDG_DATA_HOME=/var/lib/queztl/data
    XDG_CACHE_HOME=/var/lib/queztl/cache XDG_RUNTIME_DIR=/tmp
)

# Stores standard input as a blob, and prints its SHA-256.
blob() {
    local sum
    sum=$(tee "$work/blob" | sha256sum | cut -d ' ' -f 1)
    mv "$work/blob" "$layout/blobs/sha256/$sum"
    echo "$sum"
}

# Prints the members of a blob's descriptor: TYPE SHA-256.
descriptor() {
    printf '"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%d' \
        "$1" "$2" "$(stat -c %s "$layout/blobs/sha256/$2")"
}

# Prints each argument in a format, with commas between them.
list() {
    local text
    # shellcheck disable=SC2059
    text=$(printf "$1," "${@:2}")
    echo "${text%,}"
}

pack() { tar --create --owner=0 --group=0 --numeric-owner --sort=name --mtime="@$time" "$@"; }

write_archive() {
    local system own config manifest version
    say "writing the archive ..."
    mkdir -p "$layout/blobs/sha256"
    system=$(pack -C "$root" --exclude="./$installed" . | blob)
    own=$(pack -C "$root" "./$installed" | blob)
    version=$(cat target/dist/.version)
    config=$(
        blob <<JSON
{"created":"$(date -u -d "@$time" +%FT%TZ)","os":"linux","architecture":"amd64",
 "config":{"User":"$user:$user","Env":[$(list '"%s"' "${environment[@]}")],"WorkingDir":"/var/lib/queztl",
  "Entrypoint":["/usr/bin/tini","--","queztl"],"Cmd":["--help"],"Volumes":{"/tmp":{},"/var/lib/queztl":{}},
  "Labels":{"org.opencontainers.image.title":"Queztl","org.opencontainers.image.version":"$version"}},
 "rootfs":{"type":"layers","diff_ids":[$(list '"sha256:%s"' "$system" "$own")]},
 "history":[{"comment":"system packages"},{"comment":"Queztl, its Java runtime and the guest kernel"}]}
JSON
    )
    manifest=$(
        blob <<JSON
{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json",
 "config":{$(descriptor config.v1+json "$config")},
 "layers":[{$(descriptor layer.v1.tar "$system")},{$(descriptor layer.v1.tar "$own")}]}
JSON
    )
    cat >"$layout/index.json" <<JSON
{"schemaVersion":2,"manifests":[{$(descriptor manifest.v1+json "$manifest"),
 "annotations":{"io.containerd.image.name":"$name:latest","org.opencontainers.image.ref.name":"$name:latest"}}]}
JSON
    cat >"$layout/manifest.json" <<JSON
[{"Config":"blobs/sha256/$config","RepoTags":["$name:latest","$name:${version//+/_}"],"Layers":[$(list '"blobs/sha256/%s"' "$system" "$own")]}]
JSON
    echo '{"imageLayoutVersion":"1.0.0"}' >"$layout/oci-layout"
    pack -C "$layout" -f "$work/queztl.tar" blobs index.json manifest.json oci-layout
    mv "$work/queztl.tar" "$out/queztl.tar"
}

if [ $# -gt 0 ]; then
    say "'./dev image' takes no arguments."
    exit 2
fi
if ! command -v apt-get >/dev/null || [ "$(dpkg --print-architecture)" != amd64 ]; then
    say "the image is built from apt's packages; build it on Debian or Ubuntu for x86-64, or in such a container."
    exit 4
fi
mkdir -p "$out"
exec 8>"$out/lock"
flock 8
rm -rf "$work"
mkdir -p "$root"
add_system
add_queztl
write_archive
rm -rf "$work"
echo "$out/queztl.tar"
