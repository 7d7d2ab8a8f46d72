package io.queztl.cluster.group;

import io.queztl.api.VmDefinition;
import io.queztl.api.VmDefinitionJson;
import io.queztl.api.needs.Action;
import io.queztl.api.needs.HostFacts;
import io.queztl.api.needs.Need;
import io.queztl.api.needs.Policy;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupMember;
import io.queztl.linux.Log;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Derives the definitions of a group's VMs from the one that the user gave. */
public final class MemberDefinitions {
    /** The label of a member that has the name of its group. */
    static final String GROUP_LABEL = "io.queztl.group";

    /**
     * The label of the VMs that groups create and delete. Its value is the VM's own id, so a copy
     * of the definition is never mistaken for such a VM.
     */
    static final String OWNED_LABEL = "io.queztl.group-vm";

    /** Leaves room in a VM's name, and in a host name, for the member's number. */
    private static final Pattern NAME = Pattern.compile("[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?");

    /** Every node holds it in memory, and the state has two revisions. */
    private static final int MAX_CHARS = 1 << 16;

    private static final String BUSYBOX = "/dev/.queztl/busybox";
    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(5);
    private static final Duration START_INTERVAL = Duration.ofMillis(500);

    /** How long a program of which nothing else can be checked must run to count as healthy. */
    private static final Duration BLIND_START = Duration.ofSeconds(2);

    private MemberDefinitions() {}

    /** Checks the name of a new group. */
    static void checkName(String name) {
        if (!NAME.matcher(name).matches()) {
            throw CommandException.usage(
                    "invalid group name '%.80s'; use up to 40 lower-case letters, digits and '-', with a letter or digit at both ends."
                            .formatted(name));
        }
    }

    /** Returns the guest of a definition that {@link #check} has accepted. */
    static Guest.Image image(VmDefinition vm) {
        if (vm.spec().guest() instanceof Guest.Image image && !image.init()) {
            return image;
        }
        throw CommandException.usage(
                "the members of a group run the command of an OCI image; name one, and leave 'init' out.");
    }

    /** Rejects what members cannot have, since they come and go on any node. */
    static void check(VmDefinition vm) {
        Guest.Image image = image(vm);
        VmSpec spec = vm.spec();
        refuse(
                spec.name() != null || image.hostName() != null,
                "a name or a host name",
                "each is named after the group");
        refuse(vm.node() != null, "a node", "require a label of the nodes instead");
        refuse(
                vm.autoRemove() || !vm.restart().equals(Restart.NO),
                "a restart policy or auto-removal",
                "the group replaces those that end");
        refuse(vm.placement().failsOver(), "failover", "the group replaces those of a lost node");
        refuse(vm.placement().group() != null, "another group", "leave it out");
        refuse(
                spec.devices(NetConfig.class).stream().anyMatch(net -> net.mac() != null),
                "a fixed MAC address",
                "use a network of the cluster");
        refuse(
                spec.networks().stream().anyMatch(network -> !network.aliases().isEmpty()),
                "network aliases",
                "other VMs reach them by the group's name");
        if (VmNeeds.of(shared(vm).spec(), HostFacts.NONE).against(Action.GROUP)
                instanceof Need need) {
            refuse(true, need.what(), Policy.remedy(need.kind(), Action.GROUP));
        }
        shared(vm).validate();
    }

    private static void refuse(boolean present, String what, String advice) {
        if (present) {
            throw CommandException.usage(
                    "the members of a group cannot have %s; %s.".formatted(what, advice));
        }
    }

    /**
     * Returns a definition without the ports and addresses that are the group's, and with the
     * agent.
     */
    static VmDefinition shared(VmDefinition vm) {
        List<DeviceConfig> devices = new ArrayList<>();
        for (DeviceConfig device : vm.spec().devices()) {
            devices.add(
                    device instanceof NetConfig net && net.link() instanceof NetConfig.UserLink user
                            ? net.forwarding(List.of())
                                    .in(user.networks().stream().map(Membership::anywhere).toList())
                            : device);
        }
        Guest.Image old = image(vm);
        Guest.Image image =
                new Guest.Image(
                        old.image(),
                        Guest.Pull.MISSING,
                        old.persist(),
                        false,
                        old.command(),
                        old.changes(),
                        old.surroundings(),
                        null,
                        false,
                        old.linux());
        return vm.withSpec(vm.spec().toBuilder().guest(image).devices(devices).agent().build())
                .withFolder(null);
    }

    /** Returns the value of {@link Group.Revision#definition}. */
    static String text(VmDefinition vm, Home home) {
        String text = VmDefinitionJson.write(shared(vm), home);
        if (text.length() > MAX_CHARS) {
            throw CommandException.usage(
                    "the definition of a group's members has more than %d characters; move large values into the image."
                            .formatted(MAX_CHARS));
        }
        return text;
    }

    /** Reads the definition of a revision. */
    static VmDefinition read(Group.Revision revision, Home home) {
        try {
            if (Json.parse(revision.definition()) instanceof Map<?, ?> members) {
                return VmDefinitionJson.readDescription(members, "the group's definition", home);
            }
        } catch (Json.SyntaxException e) {
            Log.debug(MemberDefinitions.class, "reading the definition of a group", e);
        }
        throw new CommandException(
                ErrorCode.INTERNAL, "the group's definition is invalid; create the group again.");
    }

    /** Returns the definition of a member, as the scheduler and the cluster's record see it. */
    static VmDefinition member(VmDefinition vm, Group group, GroupMember member) {
        Map<String, String> labels = new HashMap<>(vm.labels());
        labels.put(GROUP_LABEL, group.name());
        labels.put(OWNED_LABEL, member.id());
        return vm.named(group.nameOf(member))
                .withLabels(labels)
                .withPlacement(vm.placement().withGroup(group.name()));
    }

    /**
     * Returns the health check of a group's VMs: the user's, the image's, or one that asks whether
     * the guest listens on a published port. Its default intervals are shorter than a single VM's.
     */
    static HealthCheckSpec health(
            @Nullable HealthCheckSpec given, HealthCheckSpec ofImage, Group group) {
        HealthCheckSpec own = given == null ? HealthCheckSpec.NONE : given;
        HealthCheckSpec check =
                own.disabled() ? HealthCheckSpec.NONE : ofImage.disabled() ? own : own.or(ofImage);
        String ports =
                group.networking().ports().stream()
                        .filter(port -> !port.udp())
                        .map(port -> "%04X".formatted(port.guestPort()))
                        .distinct()
                        .collect(Collectors.joining("|"));
        // In these tables, a listening socket has no peer and the state 0A.
        List<String> test =
                ports.isEmpty()
                        ? List.of("CMD", BUSYBOX, "true")
                        : List.of(
                                "CMD",
                                BUSYBOX,
                                "grep",
                                "-qsE",
                                ":(%s) 0+:0000 0A ".formatted(ports),
                                "/proc/net/tcp",
                                "/proc/net/tcp6");
        Duration first = ports.isEmpty() && check.test().isEmpty() ? BLIND_START : START_INTERVAL;
        long startPeriod = TimeUnit.SECONDS.toNanos(group.policy().startTimeoutSeconds());
        return check.or(
                new HealthCheckSpec(
                        test,
                        List.of(),
                        "",
                        CHECK_INTERVAL.toNanos(),
                        0,
                        startPeriod,
                        first.toNanos(),
                        0));
    }

    /** Returns whether a VM is a member or the template of a group, and no copy of one. */
    public static boolean isOwned(String id, Map<String, String> labels) {
        return id.equals(labels.get(OWNED_LABEL));
    }
}
