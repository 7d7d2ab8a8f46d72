package io.queztl.cli.run;

import io.queztl.base.CommandException;
import io.queztl.base.process.ShellText;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** {@code --host-root}: a command of the stock guest that runs among the host's files. */
final class HostRoot {
    static final ShareConfig SHARE = new ShareConfig(Path.of("/"), "host-root", false);

    /**
     * Takes the working folder, the modules and the command. The host's temporary folders are
     * hidden, except for those two folders. kmod's programs find the modules through a variable,
     * since the host may lack {@code /lib/modules}; a build tree gets an index as if installed.
     */
    private static final String SCRIPT =
            """
            work=%s modules=%s command=%s
            root=/mnt/host-root
            export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/tmp
            export MODPROBE_OPTIONS='-d /run/queztl'
            (
                set -e
                mkdir /host
                mount --bind $root /host
                mount -t debugfs debug /sys/kernel/debug 2>/dev/null || :
                mount -t tracefs trace /sys/kernel/tracing 2>/dev/null || :
                mount -t cgroup2 cgroup /sys/fs/cgroup 2>/dev/null || :
                for each in dev proc sys; do mount --rbind /$each $root/$each; done
                for each in tmp run var/tmp mnt; do
                    [ ! -d $root/$each ] || mount -t tmpfs tmp $root/$each
                done
                for each in "$work" "${modules:-/}"; do
                    case $each in /tmp/* | /run/* | /var/tmp/* | /mnt/*)
                        mkdir -p "$root$each"
                        mount --bind "/host$each" "$root$each"
                    esac
                done
                for each in /mnt/*; do
                    [ $each = $root ] || { mkdir -p $root$each && mount --bind $each $root$each; }
                done
                [ -n "$modules" ] || exit 0
                installed=$root/run/queztl/lib/modules/$(uname -r)
                mkdir -p "${installed%%/*}"
                if [ -f "/host$modules/modules.dep" ]; then
                    ln -s "$modules" "$installed"
                elif [ -f "/host$modules/modules.order" ]; then
                    mkdir "$installed"
                    cp "/host$modules"/modules.* "$installed"
                    while read -r each; do
                        ln -sf "$modules/${each%%.*o}.ko" "$installed"
                    done <"$installed/modules.order"
                    chroot $root /bin/sh -c '! command -v depmod >/dev/null || depmod -b /run/queztl 2>/dev/null'
                fi
                printf '#!/bin/sh\\nexec chroot %%s /sbin/modprobe -d /run/queztl "$@"\\n' $root >/modprobe
                chmod +x /modprobe
                [ ! -e /proc/sys/kernel/modprobe ] || echo /modprobe >/proc/sys/kernel/modprobe
            )
            [ $? = 0 ] || { echo "queztl: cannot set the host's root up in the guest." >&2; exit 7; }
            exec chroot $root /bin/sh -c 'cd "$1" && exec /bin/sh -c "$2"' sh "$work" "$command"
            """;

    private HostRoot() {}

    /**
     * Returns the stock guest's command.
     *
     * @param modules a folder that {@code make modules_install} has filled, or a build tree
     */
    static String command(@Nullable String exec, @Nullable Path modules) {
        if (exec == null) {
            throw CommandException.usage(
                    "--host-root needs a command; add --exec COMMAND, or '-it --exec bash' for a shell.");
        }
        return SCRIPT.formatted(
                ShellText.quoted(Path.of("").toAbsolutePath().toString()),
                ShellText.quoted(modules == null ? "" : modules.toString()),
                ShellText.quoted(exec));
    }
}
