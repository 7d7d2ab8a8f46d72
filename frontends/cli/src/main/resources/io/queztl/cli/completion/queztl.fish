# Completion of queztl for fish. Load it with: queztl completion fish | source
function __queztl_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l program (string replace -r '^~' $HOME -- $words[1])
    set -e words[1]
    for candidate in ($program __complete $words "$current" 2>/dev/null)
        if test "$candidate" = :files
            set -l option (string match -r -- '^--[^=]*=' "$current")
            set -l path (string replace -r -- '^--[^=]*=' '' "$current")
            printf '%s\n' "$option"(__fish_complete_path "$path")
        else
            printf '%s\n' $candidate
        end
    end
end
complete -c queztl -f -a '(__queztl_complete)'
