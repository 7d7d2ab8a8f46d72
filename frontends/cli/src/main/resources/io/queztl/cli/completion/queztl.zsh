#compdef queztl
# Completion of queztl for zsh. Load it after compinit with: source <(queztl completion zsh)
_queztl() {
    local program=${(Q)words[1]} result=1
    local -a found
    found=(${(f)"$(${program/#\~/$HOME} __complete "${(@Q)words[2,CURRENT-1]}" "${(Q)PREFIX}" 2>/dev/null)"})
    compadd -- ${found:#(:files|*:)} && result=0
    compadd -S '' -- ${(M)found:#*:} && result=0
    if (( ${found[(Ie):files]} )); then
        compset -P 1 '--*='
        _files && result=0
    fi
    return result
}
if [[ $funcstack[1] == _queztl ]]; then
    _queztl "$@"
else
    compdef _queztl queztl
fi
