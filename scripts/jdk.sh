# shellcheck shell=sh
# Sourced by dev, queztl and mvnw: sets JAVA_HOME to a Java that is new enough, and java_version.
# The checkout is the folder $here if the caller sets that, and otherwise the current one.
#
# Looks at QUEZTL_JDK, JAVA_HOME, java on PATH, the distributions' folders, SDKMAN, ~/.jdks, macOS and
# the cache, in this order, and takes the first that fits. If none does, it downloads one.

QUEZTL_JAVA=25

# Sets tool_cache to the folder of the tools that scripts/fetch.sh has downloaded.
set_tool_cache() {
    case ${XDG_CACHE_HOME:-} in
        /*) tool_cache=$XDG_CACHE_HOME/queztl/tools ;;
        *) tool_cache=${HOME:-/nonexistent}/.cache/queztl/tools ;;
    esac
}

# Succeeds if the Java in folder $1 has the program $2 and is new enough. Sets java_version.
# Every start of Queztl calls this, so it starts no process.
jdk_fits() {
    [ -x "$1/bin/$2" ] && [ -f "$1/release" ] || return 1
    while read -r java_version || [ -n "$java_version" ]; do
        case $java_version in
            JAVA_VERSION=\"[0-9]*)
                java_version=${java_version#*\"}
                java_version=${java_version%%[!0-9]*}
                [ "$java_version" -ge "$QUEZTL_JAVA" ] || return 1
                return 0
                ;;
        esac
    done <"$1/release"
    return 1
}

# Like find_jdk, but downloads and prints nothing.
find_present_jdk() {
    tool=${1:-javac}
    path_java=$(command -v "$tool" || true)
    if [ -n "$path_java" ]; then
        path_java=$(readlink -f "$path_java" 2>/dev/null || echo "$path_java")
        path_java=${path_java%/bin/"$tool"}
    fi
    mac_home=
    if [ -x /usr/libexec/java_home ]; then
        mac_home=$(/usr/libexec/java_home -v "$QUEZTL_JAVA+" 2>/dev/null || true)
    fi
    set_tool_cache
    for candidate in "${QUEZTL_JDK:-}" "${JAVA_HOME:-}" "$path_java" "$mac_home" \
        /usr/lib/jvm/* /usr/java/* /opt/java/* /opt/jdk* \
        "${SDKMAN_DIR:-${HOME:-/root}/.sdkman}"/candidates/java/* "${HOME:-/root}"/.jdks/* \
        /Library/Java/JavaVirtualMachines/*/Contents/Home "$tool_cache/jdk-$QUEZTL_JAVA"; do
        if [ -n "$candidate" ] && jdk_fits "$candidate" "$tool"; then
            JAVA_HOME=$candidate
            export JAVA_HOME
            return 0
        fi
    done
    return 1
}

# Finds or downloads a JDK, which has a compiler; 'find_jdk java' also accepts a runtime without one.
find_jdk() {
    if find_present_jdk "${1:-javac}"; then return 0; fi
    if [ -x "${here:-.}/scripts/fetch.sh" ]; then
        "${here:-.}/scripts/fetch.sh" jdk && find_present_jdk "$tool"
        return
    fi
    kind=Java
    [ "$tool" != javac ] || kind=JDK
    echo "queztl: no $kind $QUEZTL_JAVA or newer found; set JAVA_HOME to one, or install one with:" \
        "$(jdk_install_command)" >&2
    return 1
}

# Prints the command that installs a JDK on this host. Older distributions, such as Debian 12, have no
# package of it.
jdk_install_command() {
    if apt-cache show "openjdk-$QUEZTL_JAVA-jdk-headless" >/dev/null 2>&1; then
        echo "sudo apt-get install openjdk-$QUEZTL_JAVA-jdk-headless"
    elif command -v dnf >/dev/null 2>&1; then
        echo "sudo dnf install java-$QUEZTL_JAVA-openjdk-devel"
    elif command -v pacman >/dev/null 2>&1; then
        echo "sudo pacman -S jdk-openjdk"
    elif command -v apk >/dev/null 2>&1; then
        echo "sudo apk add openjdk$QUEZTL_JAVA-jdk"
    else
        echo "curl -s https://get.sdkman.io | bash && bash -c '. ~/.sdkman/bin/sdkman-init.sh && sdk install java $QUEZTL_JAVA-tem'"
    fi
}
