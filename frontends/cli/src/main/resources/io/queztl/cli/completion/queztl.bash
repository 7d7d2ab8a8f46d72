# Completion of queztl for bash. Load it with: source <(queztl completion bash)
# shellcheck shell=bash
_queztl() {
    local line=${COMP_LINE:0:COMP_POINT} words current head candidate files=
    # Not COMP_WORDS, which is also split at the colons of image names.
    # shellcheck disable=SC2162 # a backslash escapes a space
    read -a words <<<"$line"
    [[ $line != *[!\\]' ' ]] || words+=('')
    current=${words[-1]}
    # Bash replaces only the part after the last colon or equals sign.
    head=${current%"$2"}
    COMPREPLY=()
    while IFS= read -r candidate; do
        if [[ $candidate == :files ]]; then
            files=1
        else
            COMPREPLY+=("${candidate#"$head"}")
        fi
    done < <("${1/#\~/$HOME}" __complete "${words[@]:1}" 2>/dev/null)
    if [[ ${#COMPREPLY[@]} == 0 ]]; then
        [[ -z $files ]] || compopt -o default
    elif [[ -n $files ]] && compgen -f -- "$2" >/dev/null; then
        compopt -o filenames
        mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -f -- "$2")
    elif [[ ${COMPREPLY[0]} == *: ]]; then
        compopt -o nospace
    fi
}
complete -F _queztl queztl
