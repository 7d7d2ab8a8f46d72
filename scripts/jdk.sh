# Sourced by dev, queztl and mvnw: sets JAVA_HOME to a Java that is new enough, and java_version.
#
# Looks at JAVA_HOME, java on PATH, the distributions' folders, SDKMAN, ~/.jdks and macOS, in this
# order, and takes the first that fits. QUEZTL_JDK overrides all of it.

QUEZTL_JAVA=25

# Prints the feature version of the Java in folder $1, nothing if it has no program $2.
jdk_version() {
    [ -x "$1/bin/$2" ] && [ -f "$1/release" ] || return 0
    sed -n 's/^JAVA_VERSION="\([0-9]*\).*/\1/p' "$1/release"
}

# Finds a JDK, which has a compiler; 'find_jdk java' also accepts a runtime without one.
find_jdk() {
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
    for candidate in "${QUEZTL_JDK:-}" "${JAVA_HOME:-}" "$path_java" "$mac_home" \
        /usr/lib/jvm/* /usr/java/* /opt/java/* /opt/jdk* \
        "${SDKMAN_DIR:-${HOME:-/root}/.sdkman}"/candidates/java/* "${HOME:-/root}"/.jdks/* \
        /Library/Java/JavaVirtualMachines/*/Contents/Home; do
        [ -n "$candidate" ] || continue
        java_version=$(jdk_version "$candidate" "$tool")
        if [ -n "$java_version" ] && [ "$java_version" -ge "$QUEZTL_JAVA" ]; then
            JAVA_HOME=$candidate
            export JAVA_HOME
            return 0
        fi
    done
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
