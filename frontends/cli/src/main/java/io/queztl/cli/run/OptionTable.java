package io.queztl.cli.run;

import io.queztl.api.spec.Guest;
import io.queztl.base.CommandException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The effect of each option of {@code queztl run} on each kind of guest, so that none is silently
 * ignored. The keys of a VM description draw the same warnings; a key that a kind of guest lacks is
 * rejected when the description is read.
 */
final class OptionTable {
    /**
     * Options; a {@link Decision} for each {@link Kind}, in their order; for a warning, what the
     * option is for; and its key in a description.
     */
    private static final String TABLE =
            """
            --help --version --spec --print-spec --detach --restart --rm --quiet | ++++++++
            --name --cpus --memory --limit --cpu-shares --max-memory --cpu --accel | ++++++++
            --on-reboot --tty --interactive --node --local --label | ++++++++
            --node-label --affinity --anti-affinity --ha | ++++++++
            --time-scale --vfio | ++++++++
            --max-cpus --nodes --numa --transport | ++++++-+
            --trace --gdb --debug-exit --debug-console --check | ++++++++
            --stats --profile --system-map --dump-region --dump-dir | ++++++++
            --disk --disk-full --network --publish --network-alias --ip --allow | ++++++++
            --console --port --share --vsock --balloon --watchdog --pvpanic --display | ++++++++
            --gpu --gpus | -+++----
            --cdrom | +--+++++
            --agent | ++-++++=
            --volume --mount | ++++---+
            --kernel | +++++---
            --kernel-modules | +++-----
            --host-root | +-------
            --initrd | ----+---
            --append --unpack-initrd | ++++++-+
            --cold | ++++===+
            --verbose | ++++=!!+ | kernels whose command line Queztl writes | guest.linux.verbose
            --exec | ++--+---
            --init | -++-----
            --persist | -+++---+
            --pull | !++!!!!+ | an OCI image or --distro
            --publish-all | !++!!!!! | the ports that an OCI image names
            --env --env-file --workdir --entrypoint | -+------
            --read-only --tmpfs --shm-size --add-host --sysctl | -+------
            --dns --dns-search --dns-option --ulimit --group-add --cap-drop | -+------
            --cap-add --privileged | =+======
            --security-opt --stop-signal | !+!!!!!! | the command of an OCI image
            --health-cmd --health-interval --health-timeout --health-retries | ++-+---+
            --health-start-period --health-start-interval | ++-+---+
            --no-healthcheck | =+======
            --user | -+---+++
            --hostname | -+++-+++
            --ssh-key | ---+-+++
            --run --user-data | -----+++
            --boot | -----+--
            --distro | -------+
            --firmware --firmware-vars --firmware-debug | ------+-
            """;

    /** Options that have no effect without another one. */
    private static final Map<String, String> NEEDS =
            Map.of("--dump-dir", "--dump-region", "--transport", "--nodes");

    /** What a VM boots. A restored VM takes no options that describe it. */
    enum Kind {
        STOCK("the stock guest"),
        IMAGE("the command of an image"),
        INIT("an image with --init"),
        DEBIAN("Debian"),
        KERNEL("a kernel or initrd of your own"),
        DISK("--boot disk"),
        FIRMWARE("--firmware"),
        DISTRO("--distro");

        private final String text;

        Kind(String text) {
            this.text = text;
        }

        /** Returns the kind of a guest, or of the guest that it was saved from. */
        static Kind of(Guest guest) {
            return switch (guest) {
                case Guest.Stock _ -> STOCK;
                case Guest.Image image -> image.init() ? INIT : IMAGE;
                case Guest.Debian _ -> DEBIAN;
                case Guest.Kernel _ -> KERNEL;
                case Guest.Distro _ -> DISTRO;
                case Guest.Disk _ -> DISK;
                case Guest.Firmware _ -> FIRMWARE;
                case Guest.Saved saved -> of(saved.origin());
            };
        }
    }

    /** How an option is treated. */
    enum Decision {
        /** {@code +} */
        APPLIED,
        /** {@code =}: the guest behaves that way anyway. */
        SATISFIED,
        /** {@code !} */
        WARNED,
        /** {@code -} */
        REFUSED
    }

    private record Row(String decisions, String purpose, String key) {}

    private static final Map<String, Row> ROWS = rows();

    private OptionTable() {}

    private static Map<String, Row> rows() {
        Map<String, Row> rows = new LinkedHashMap<>();
        for (String line : TABLE.split("\n", -1)) {
            String[] cells = (line + "|||").split("\\|", -1);
            Row row = new Row(cells[1].strip(), cells[2].strip(), cells[3].strip());
            for (String option : cells[0].split(" ", -1)) {
                if (!option.isEmpty()) {
                    rows.put(option, row);
                }
            }
        }
        return rows;
    }

    /** Returns the longest names of all options in the table. */
    static Collection<String> options() {
        return ROWS.keySet();
    }

    /** The decision; {@code DockerAliases} has checked the options that are not in the table. */
    static Decision decision(String option, Kind kind) {
        Row row = ROWS.get(option);
        return row == null
                ? Decision.SATISFIED
                : Decision.values()["+=!-".indexOf(row.decisions.charAt(kind.ordinal()))];
    }

    /**
     * Rejects or warns of the options on the command line.
     *
     * @param typed their longest names
     * @param warn receives each warning
     * @throws CommandException if one is refused
     */
    static void check(List<String> typed, Kind kind, Consumer<String> warn) {
        List<String> warnings = new ArrayList<>();
        for (String option : typed) {
            Decision decision = decision(option, kind);
            String needed = NEEDS.get(option);
            if (decision == Decision.REFUSED) {
                throw CommandException.usage(
                        "%s cannot be used with %s; leave it out.".formatted(option, kind.text));
            } else if (decision == Decision.WARNED) {
                warnings.add(warning(option, ROWS.getOrDefault(option, new Row("", "", "")), kind));
            } else if (needed != null && !typed.contains(needed)) {
                warnings.add("%s has no effect without %s.".formatted(option, needed));
            } else if (option.equals("--expose") && typed.contains("--publish-all")) {
                warnings.add("--expose has no effect on -P; publish the port with -p PORT.");
            }
        }
        warnings.forEach(warn);
    }

    /**
     * Warns of the keys of a description that have no effect on its guest.
     *
     * @param members the description's JSON members
     */
    static void check(Map<String, ?> members, Kind kind, Consumer<String> warn) {
        ROWS.forEach((option, row) -> {
            if (decision(option, kind) == Decision.WARNED && isSet(members, row.key)) {
                warn.accept(warning("'" + row.key + "'", row, kind));
            }
        });
        if ((kind == Kind.DISK || kind == Kind.KERNEL && isSet(members, "guest.kernel"))
                && !isSet(members, "guest.exec")
                && isSet(members, "guest.linux.kernel")) {
            warn.accept("'guest.linux.kernel' has no effect: the guest brings its own kernel.");
        }
    }

    private static String warning(String name, Row row, Kind kind) {
        return "%s has no effect with %s; it is for %s.".formatted(name, kind.text, row.purpose);
    }

    private static boolean isSet(Map<String, ?> members, String key) {
        Object value = members;
        for (String name : key.split("\\.", -1)) {
            value = value instanceof Map<?, ?> map ? map.get(name) : null;
        }
        return value != null && !value.equals(false);
    }
}
