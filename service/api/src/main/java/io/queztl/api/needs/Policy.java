package io.queztl.api.needs;

import io.queztl.api.needs.Need.Kind;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;

/**
 * What each need allows. No feature has a list of its own; the manual's page {@code
 * docs/reference/combinations.md} is generated from this table.
 */
public final class Policy {
    /** A column for each {@link Action}; a dot is {@link Verdict#YES}. */
    private static final String TABLE =
            """
            need             snapshot fork import place send upgrade migrate ha   group nodes kvm backup
            FOLDER           .        .    ask    no    no   .       ask     no   no    .     .   warn
            FOLDER_VOLUME    .        .    ask    no    no   .       copy    no   no    .     .   copy
            DISK_VOLUME      .        .    .      no    no   .       copy    copy no    .     .   copy
            DISK_FILE        .        .    .      no    no   .       warn    copy no    .     .   copy
            READ_ONLY_FILE   .        .    .      no    no   .       copy    copy no    .     .   copy
            BACKED_DISK      .        .    .      no    no   .       running copy no    .     .   copy
            BACKED_FILE      .        .    .      no    no   .       no      no   no    .     .   warn
            PERSISTENT_DISK  .        .    .      no    no   .       copy    no   no    .     .   copy
            KERNEL_FILE      .        .    .      no    no   .       copy    copy no    .     .   copy
            ROM_FILE         .        .    ask    no    .    .       copy    copy no    .     .   copy
            UEFI_VARIABLES   .        no   ask    no    no   .       warn    copy no    .     .   copy
            SNAPSHOT         .        .    .      no    no   .       copy    copy no    .     .   .
            CEPH_DISK        copy     copy .      .     .    .       .       .    no    .     .   copy
            UNFENCED_DISK    no       no   .      .     .    .       .       ask  no    .     .   warn
            REMOTE_READ_ONLY .        .    ask    no    .    .       .       .    no    .     .   warn
            DISK_SOCKET      .        .    ask    no    .    .       no      no   no    .     .   .
            SOCKET           .        no   ask    no    .    no      no      no   no    .     .   .
            RELAY            .        .    ask    no    .    no      no      no   no    .     .   .
            CAPTURE          .        no   ask    no    .    no      no      no   no    .     .   .
            SWITCH           .        .    ask    no    .    no      no      no   no    .     .   .
            TAP              .        .    ask    no    .    no      no      no   no    .     .   .
            HOST_BRIDGE      .        .    ask    no    .    .       no      no   no    .     .   .
            CLUSTER_BRIDGE   .        .    ask    .     .    .       .       .    no    .     .   .
            NAMED_TAP        .        no   ask    .     .    .       .       .    no    .     .   .
            FIXED_MAC        .        no   .      .     .    .       .       .    no    .     .   .
            LOCAL_NETWORK    .        .    ask    no    .    .       warn    no   no    .     .   copy
            NETWORK          .        .    ask    .     .    .       .       .    .     .     .   copy
            HOST_SERVICES    .        .    ask    no    .    .       warn    warn no    .     .   .
            ADDRESS_RULES    .        .    ask    no    .    .       .       .    no    .     .   .
            FIXED_PORT       .        .    ask    .     .    .       .       .    .     .     .   .
            ALL_PORTS        .        .    .      no    .    .       .       no   .     .     .   .
            HOST_DEVICE      no       no   ask    no    .    no      no      no   no    no    .   .
            GPU              .        .    .      .     .    .       .       .    .     no    .   .
            REAL_GPU         .        .    ask    no    .    .       .       .    no    no    .   .
            SCREEN           .        .    .      .     .    .       .       .    .     no    .   .
            SCREEN_PORT      .        .    ask    no    .    .       .       .    no    no    .   .
            BALLOON          .        .    .      .     .    .       .       .    .     no    .   .
            REBOOT           .        .    .      .     .    .       .       .    .     no    .   .
            CPU_LIMIT        .        .    .      .     .    .       .       .    .     no    .   .
            DEBUGGER         .        .    ask    no    .    no      stopped no   no    no    .   .
            SOFTWARE_CPU     .        .    .      .     .    .       .       .    .     .     no  .
            NESTED_VMS       .        .    .      .     .    .       .       .    .     no    no  .
            OTHER_NODES      .        .    ask    no    .    no      stopped no   no    .     no  .
            """;

    private static final Map<Kind, List<Verdict>> ROWS = parse();

    private Policy() {}

    private static Map<Kind, List<Verdict>> parse() {
        Map<Kind, List<Verdict>> rows = new EnumMap<>(Kind.class);
        List<String> lines = TABLE.lines().toList();
        for (String line : lines.subList(1, lines.size())) {
            List<String> cells = List.of(line.split(" +", -1));
            List<Verdict> row = new ArrayList<>();
            for (String cell : cells.subList(1, cells.size())) {
                row.add(
                        cell.equals(".")
                                ? Verdict.YES
                                : Verdict.valueOf(cell.toUpperCase(Locale.ROOT)));
            }
            rows.put(Kind.valueOf(cells.getFirst()), row);
        }
        return rows;
    }

    /** Returns a cell of the table. */
    public static Verdict of(Kind kind, Action action) {
        return Objects.requireNonNull(ROWS.get(kind)).get(action.ordinal());
    }

    /** Says what a user can do about a refusal, without a full stop. */
    public static String remedy(Kind kind, Action action) {
        Verdict verdict = of(kind, action);
        if (verdict == Verdict.RUNNING || verdict == Verdict.STOPPED) {
            return verdict == Verdict.RUNNING ? "start the VM first" : "stop the VM first";
        }
        if (verdict == Verdict.ASK) {
            return action == Action.IMPORT
                    ? "use --host-access to allow that"
                    : action == Action.MIGRATE
                            ? "add --shared if both nodes have that same storage"
                            : "its server would not refuse the VM's old process; use RBD, or accept that risk with --ha=unfenced";
        }
        if (action == Action.GROUP) {
            return "they come and go on any node";
        }
        return switch (kind) {
            case FOLDER, FOLDER_VOLUME ->
                    "put its files on a volume of 'queztl volume create --disk'";
            case BACKED_FILE -> "merge the two files with 'queztl image convert'";
            case PERSISTENT_DISK -> "leave --persist out, since the VM keeps its own disk";
            case UNFENCED_DISK -> "attach it with 'ro'";
            case SWITCH, TAP, HOST_BRIDGE, LOCAL_NETWORK, RELAY -> "use a network of the cluster";
            case ALL_PORTS -> "choose the ports with -p";
            case FIXED_MAC -> "add --agent";
            default -> "create the VM without it";
        };
    }

    /** Says what changes for a need whose verdict is {@link Verdict#WARN}, without a full stop. */
    static String consequence(Need need, Action action) {
        if (action == Action.BACK_UP) {
            return "the backup does not have %s".formatted(need.what());
        }
        if (need.kind() == Kind.LOCAL_NETWORK) {
            return "%s becomes one of the cluster".formatted(need.what());
        }
        return need.kind() == Kind.HOST_SERVICES
                ? "on another node it reaches that host's own services instead"
                : "on another node it writes a copy of %s, which 'queztl rm' deletes with the VM; the original is no longer updated"
                        .formatted(need.what());
    }
}
