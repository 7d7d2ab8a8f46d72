#!/bin/bash
# './dev release [PART...]': builds the release that the POM states, from a new clone of HEAD, into
# target/release. See docs/inside/releases.md.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022
# shellcheck source=/dev/null
. scripts/jdk.sh

all='maven package image chart appliance'
version=$(scripts/version.sh --release)
out=$PWD/target/release
work=$PWD/target/release.work
new=$work/out
log=$PWD/target/release.log
key=${QUEZTL_SIGNING_KEY:-}

say() { echo "dev: $*" >&2; }

# fail STATUS MESSAGE
fail() {
    say "$2"
    exit "$1"
}

# Runs a command with its output in the log, whose errors are shown if the command fails.
quietly() {
    "$@" >>"$log" 2>&1 </dev/null && return
    { grep -m 8 '^\[ERROR\]' "$log" || tail -n 12 "$log"; } >&2
    fail 4 "the release has failed in '$1'; $log has the whole output."
}

maven() {
    MAVEN_OPTS="${MAVEN_OPTS:--XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xms512m}" quietly ./mvnw -B -ntp \
        -Dstyle.color=never -Dqueztl.stale -Dmaven.test.skip=true "${metadata[@]}" "$@"
}

pack() { tar --create --owner=0 --group=0 --numeric-owner --sort=name --mtime="@$SOURCE_DATE_EPOCH" "$@"; }

sign() { [ -z "$key" ] || quietly gpg --batch --armor --detach-sign --local-user "$key" "$1"; }

make_maven() {
    local projects file
    # The stock kernel's module runs the launcher, whose jars the others must not replace meanwhile.
    for projects in frontends/stock frontends/junit,frontends/testcontainers; do
        maven deploy --threads 1C -Prelease,stock --projects $projects --also-make -Dmaven.install.skip=true \
            "-DaltDeploymentRepository=release::file://$work/maven"
    done
    # The flattened POMs have no parent.
    rm -r "$work/maven/io/queztl/queztl-parent"
    # Maven's plugin for this cannot sign the jars that are built into target/dist.
    for file in "$work"/maven/io/queztl/*/*/*.{jar,pom}; do sign "$file"; done
    mv "$work/maven" "$new/maven"
    pack -C "$new/maven" -zf "$new/queztl-$version-maven.tar.gz" io
}

make_package() {
    command -v dpkg-deb >/dev/null || say "warning: without dpkg-deb, the release gets no Debian package."
    quietly scripts/package.sh
    compgen -G 'target/package/*/manual' >/dev/null ||
        say "warning: the packages lack the manual's site; './dev deps --docs' installs MkDocs."
    find target/package -maxdepth 1 \( -name '*.deb' -o -name '*.tar.gz' \) -exec mv {} "$new/" \;
}

make_image() {
    quietly scripts/image.sh
    gzip -n <target/image/queztl.tar >"$new/queztl-$version-image.tar.gz"
}

make_chart() {
    scripts/chart.sh "$work/chart" "$version"
    sed -i "s/^  tag: latest\$/  tag: \"$version\"/" "$work/chart/queztl/values.yaml"
    pack -C "$work/chart" -zf "$new/queztl-$version.tgz" queztl
}

make_appliance() {
    quietly scripts/appliance.sh ${appliance_key:+--key "$appliance_key"} --output "$work/appliance"
    grep 'created the signing key' "$log" >&2 || true
    gzip -n <"$work/appliance/queztl.img" >"$new/queztl-$version-appliance.img.gz"
    gzip -n <"$work/appliance/queztl-installer.img" >"$new/queztl-$version-installer.img.gz"
    mv "$work/appliance/queztl.update" "$new/queztl-$version.update"
}

# component TYPE NAME VERSION [PURL]: prints a component of the SBOM.
component() {
    printf '    { "type" : "%s", "name" : "%s", "version" : "%s"%s },\n' "$1" "$2" "$3" "${4:+, \"purl\" : \"$4\"}"
}

# Maven lists the libraries. The packages bundle more: a Java runtime, a guest, and the web console's scripts.
make_sbom() {
    local name number
    maven -Prelease --projects frontends/junit,frontends/testcontainers --also-make cyclonedx:makeAggregateBom
    QUEZTL_AOT=off quietly ./queztl offline export "$work/stock" kernel
    {
        component platform openjdk "$(sed -n 's/^JAVA_VERSION="\(.*\)"/\1/p' "$JAVA_HOME/release")"
        sed -n 's/^  \([a-z0-9][a-z0-9.+-]*\) \([0-9][^ ]*\): .*/\1 \2/p' "$work/stock/SOURCES.txt" | sort -u |
            while read -r name number; do
                component operating-system "$name" "$number" \
                    "pkg:deb/debian/${name//+/%2B}@$(sed 's/+/%2B/g; s/:/%3A/g' <<<"$number")"
            done
        # shellcheck disable=SC2016
        grep -o '`@[a-z]*/[a-z-]*` [0-9.]*[0-9]' licenses/README.md | tr -d '`' | while read -r name number; do
            component library "$name" "$number" "pkg:npm/%40${name#@}@$number"
        done
    } >"$work/components"
    sed "/^  \"components\" : \[\$/r $work/components" target/bom.json >"$new/queztl-$version.cdx.json"
    grep -q '"openjdk"' "$new/queztl-$version.cdx.json" || fail 4 "cannot add to $PWD/target/bom.json: its layout has changed."
}

parts=${*:-$all}
for part in $parts; do
    [[ " $all " == *" $part "* ]] || fail 2 "unknown part '$part': expected some of $all."
done
git rev-parse -q --verify HEAD >/dev/null 2>&1 || fail 2 "a release is built from a Git repository; clone one."
commit=$(git rev-parse HEAD)
[ -z "$(git status --porcelain)" ] || say "warning: the release is built from ${commit:0:8}, without the uncommitted changes."
if tagged=$(git rev-parse -q --verify "refs/tags/v$version^{commit}") && [ "$tagged" != "$commit" ]; then
    fail 2 "$version is already released from ${tagged:0:8}; check out v$version, or raise the revision in pom.xml."
fi
[ "$(git show HEAD:pom.xml | grep -c "<revision>$version<")" = 1 ] || fail 2 "commit the new revision in pom.xml first."
for page in CHANGELOG.md docs/use/upgrading.md; do
    git grep -qE "^## ${version//./\\.}( |\$)" HEAD -- $page || fail 2 "$page has no section '## $version'; write and commit it."
done
if [ -n "$key" ] && ! gpg --batch --list-secret-keys -- "$key" >/dev/null 2>&1; then
    fail 2 "gpg has no secret key '$key'; import it, or unset QUEZTL_SIGNING_KEY."
fi
appliance_key=${QUEZTL_APPLIANCE_KEY:+$(realpath -e "$QUEZTL_APPLIANCE_KEY")}
maintainer=${QUEZTL_MAINTAINER:-}
url=${QUEZTL_PROJECT_URL:-}
metadata=("-Dqueztl.url=$url" "-Dqueztl.scm=${url:+scm:git:$url}" "-Dqueztl.maintainer=${maintainer%% <*}")
[[ $maintainer != *' <'*'>' ]] || metadata+=("-Dqueztl.maintainer.email=$(sed 's/.*<//; s/>$//' <<<"$maintainer")")
if [[ " $parts " == *' maven '* ]] && [[ -z $key || -z $maintainer || -z $url ]]; then
    say "warning: a public Maven repository requires QUEZTL_PROJECT_URL, QUEZTL_MAINTAINER and QUEZTL_SIGNING_KEY."
fi

find_jdk
mkdir -p target
exec 7>target/release.lock
flock -n 7 || fail 4 "another './dev release' is running in this checkout."
rm -rf "$work" "$log"
mkdir -p "$new"
git init -q "$work/source"
git -C "$work/source" fetch -q --depth=1 "$PWD" HEAD
cd "$work/source"
git checkout -q --detach FETCH_HEAD
SOURCE_DATE_EPOCH=$(git log -1 --no-show-signature --format=%ct)
export SOURCE_DATE_EPOCH QUEZTL_VERSION=$version
say "building Queztl $version from ${commit:0:8}; the output is in $log."
quietly scripts/build.sh
for part in $parts sbom; do
    say "making the $part ..."
    "make_$part" 7>&-
done

cd "$new"
sha256sum queztl* >SHA256SUMS
sign SHA256SUMS
rm -rf "$out"
mv "$new" "$out"
cd "$out"
rm -rf "$work"
printf '%s\n' "$out"/*
