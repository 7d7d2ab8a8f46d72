# shellcheck shell=sh
# Sourced after jdk.sh: sets QUEZTL_MVN to the program of a Maven that is new enough.

# Succeeds if the program $1 starts on the JDK in JAVA_HOME and is Maven 3.10 or newer.
maven_fits() {
    [ -x "$1" ] || return 1
    maven_version=$(MAVEN_OPTS=-XX:TieredStopAtLevel=1 "$1" -B --version </dev/null 2>&1) || return 1
    case $maven_version in *'Apache Maven '[12].* | *'Apache Maven 3.'[0-9].*) return 1 ;; esac
}

# Takes QUEZTL_MVN if it is set, else the first Maven that fits, else downloads one. Needs JAVA_HOME.
find_maven() {
    [ -z "${QUEZTL_MVN:-}" ] || return 0
    for QUEZTL_MVN in "$(command -v mvn || true)" "${MAVEN_HOME:-/nonexistent}/bin/mvn" \
        "${HOME:-/root}"/.m2/wrapper/dists/apache-maven-*/*/bin/mvn \
        "${HOME:-/root}"/.m2/wrapper/dists/apache-maven-*/*/apache-maven-*/bin/mvn \
        /usr/share/maven/bin/mvn /opt/maven/bin/mvn; do
        if maven_fits "$QUEZTL_MVN"; then
            export QUEZTL_MVN
            return 0
        fi
    done
    set_tool_cache
    export QUEZTL_MVN="${tool_cache:?}/maven-3.10/bin/mvn"
    [ ! -x "$QUEZTL_MVN" ] || return 0
    # No download helps if Maven failed because Java does.
    if ! java_output=$("$JAVA_HOME/bin/java" -version 2>&1); then
        printf 'queztl: the Java in %s failed to start:\n%s\n' "$JAVA_HOME" "$java_output" >&2
        return 1
    fi
    "${here:-.}/scripts/fetch.sh" maven
}
