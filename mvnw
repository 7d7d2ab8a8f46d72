#!/bin/sh
# Runs Maven on a JDK that is new enough. Downloads either into the user's cache if the host lacks it.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=/dev/null
. "$here/scripts/jdk.sh"
# shellcheck source=/dev/null
. "$here/scripts/maven.sh"
find_jdk || exit 125
find_maven || exit 125
version=$("$here/scripts/version.sh")
exec "$QUEZTL_MVN" "-Dqueztl.version=$version" "$@"
