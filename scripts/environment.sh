# Sourced by queztl: prepares the environment that the JVM needs, whichever shell, cron job or
# container starts it. The user's settings are changed only where the JVM requires it.

# The JVM decodes arguments and file names by the locale. Under cron, ssh and containers the locale
# is often unset or not installed, and the JVM then supports only ASCII. Any other locale is left
# unchanged. Sets java_locale to properties that record the original setting.
set_locale() {
    java_locale=
    case $(locale charmap 2>/dev/null) in
        '' | ANSI_X3.4-1968 | US-ASCII) ;;
        *) return 0 ;;
    esac
    if command -v locale >/dev/null 2>&1; then
        utf8=$(locale -a 2>/dev/null | grep -i 'utf-*8$' | LC_ALL=C sort | head -n 1)
        [ -n "$utf8" ] || return 0
    else
        utf8=C.UTF-8
    fi
    if [ -n "${LC_ALL:-}" ]; then
        java_locale="-Dqueztl.was.LC_ALL=$LC_ALL"
        LC_ALL=$utf8
        export LC_ALL
    else
        java_locale="-Dqueztl.was.LC_CTYPE=${LC_CTYPE:-}"
        LC_CTYPE=$utf8
        export LC_CTYPE
    fi
}

# The descriptor of a closed standard stream would be reused for the next file that the JVM opens,
# which would then be read as standard input. Writes to a closed output still fail, because its
# replacement is read-only.
open_streams() {
    [ -d /proc/self/fd ] || return 0
    [ -e /proc/self/fd/0 ] || exec </dev/null
    [ -e /proc/self/fd/1 ] || exec 1</dev/null
    [ -e /proc/self/fd/2 ] || exec 2</dev/null
}

# If HOME is unset, as in some services, use the account's home; if the account has none, put the
# cache in a folder under /tmp that this user owns.
set_home() {
    case ${HOME:-} in /*) return 0 ;; esac
    HOME=$(getent passwd "$(id -u)" 2>/dev/null | cut -d : -f 6)
    if [ -n "$HOME" ] && [ -d "$HOME" ] && [ -w "$HOME" ]; then
        export HOME
        return 0
    fi
    unset HOME
    case ${XDG_CACHE_HOME:-} in /*) return 0 ;; esac
    folder=${TMPDIR:-/tmp}/queztl-cache-$(id -u)
    mkdir -m 700 "$folder" 2>/dev/null || true
    # The folder must not have been created by another user.
    if [ -d "$folder" ] && [ ! -h "$folder" ] && [ -n "$(find "$folder" -prune -user "$(id -u)" -perm 700)" ]; then
        XDG_CACHE_HOME=$folder
        export XDG_CACHE_HOME
    fi
}

# The user's global Java options apply here too, except for another garbage collector, with which
# this JVM cannot start, and a heap under 100 MB, in which no VM runs. Sets java_odd if there are
# such global options or memory is limited, and java_small to the options for limited memory.
set_java_options() {
    java_odd=
    for name in JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS; do
        eval "value=\${$name:-}"
        [ -n "$value" ] || continue
        java_odd=1
        value=$(printf ' %s \n' "$value" | sed -E -e 's/[[:space:]]/&&/g' \
            -e 's/[[:space:]]-XX:[+-]Use[A-Za-z0-9]*GC[[:space:]]/ /g' \
            -e 's/[[:space:]]-(Xmx|XX:MaxHeapSize=)([0-9]{1,8}|[0-9]{1,5}[kK]|[0-9]{1,2}[mM])[[:space:]]/ /g' \
            -e 's/([[:space:]])[[:space:]]/\1/g' -e 's/^ *//' -e 's/ *$//')
        if [ -n "$value" ]; then
            export "$name=$value"
        else
            unset "$name"
        fi
    done
    # Address space that the JVM reserves but never uses counts towards this limit.
    java_small=
    if [ "$(ulimit -v)" != unlimited ]; then
        java_odd=1
        if [ "$(ulimit -v)" -lt 2000000 ]; then
            echo "queztl: 'ulimit -v' is $(ulimit -v), but Queztl needs 2000000 plus the guest's" \
                "memory; raise it." >&2
            exit 4
        fi
        java_small="-Xmx512m -XX:CompressedClassSpaceSize=64m -XX:ReservedCodeCacheSize=128m"
    fi
}
