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
# Java takes the home folder from the account, and Maven fails if that is missing, as for nobody.
# Maven splits its options at spaces, so a HOME that has one cannot be passed.
account_home=$(getent passwd "$(id -u)" 2>/dev/null | cut -d: -f6)
if [ -n "$account_home" ] && [ ! -d "$account_home" ] && [ -w "${HOME:-}" ] && [ "$HOME" = "${HOME%% *}" ]; then
    export MAVEN_OPTS="-Duser.home=$HOME ${MAVEN_OPTS:-}"
fi
version=$("$here/scripts/version.sh")
exec "$QUEZTL_MVN" "-Dqueztl.version=$version" "$@"
