package io.queztl.daemon;

import io.queztl.api.SnapshotDetails;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDetails;
import io.queztl.api.access.Role;
import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Hides the values of variables, and cloud-init's user data and commands, from a caller who could
 * not read them inside the guest.
 */
final class HiddenValues {
    private static final String HIDDEN = "***";

    private final HostRule host;

    HiddenValues(HostRule host) {
        this.host = host;
    }

    /** Returns the result of a call as its caller may see it. */
    @Nullable Object forCaller(Caller caller, @Nullable Object result) {
        return switch (result) {
            case VmDetails vm
                    when vm.definition() instanceof VmDefinition definition
                            && !mayUse(caller, () -> host.checkExisting(vm)) ->
                    new VmDetails(
                            vm.info(),
                            definition.withSpec(hide(definition.spec())),
                            vm.log(),
                            vm.scheduling(),
                            vm.cannot(),
                            vm.warnings(),
                            null);
            case SnapshotDetails saved when !mayUse(caller, () -> host.checkSaved(saved.spec())) ->
                    saved.withSpec(hide(saved.spec()));
            case VmDefinition members
                    when !mayUse(caller, () -> host.checkGroup("", members.spec())) ->
                    members.withSpec(hide(members.spec()));
            case null, default -> result;
        };
    }

    private static boolean mayUse(Caller caller, Runnable checkOfOperator) {
        if (caller.has(Role.ADMIN) || !caller.has(Role.OPERATOR)) {
            return caller.has(Role.ADMIN);
        }
        try {
            checkOfOperator.run();
            return true;
        } catch (CommandException denied) {
            return false;
        }
    }

    private static VmSpec hide(VmSpec spec) {
        return spec.booting(hide(spec.guest()));
    }

    private static Guest hide(Guest guest) {
        return switch (guest) {
            case Guest.Image image -> image.with(hide(image.changes()));
            case Guest.Distro distro ->
                    new Guest.Distro(
                            distro.name(),
                            distro.pull(),
                            distro.persist(),
                            hide(distro.cloudInit()),
                            distro.linux());
            case Guest.Disk disk -> new Guest.Disk(hide(disk.cloudInit()), disk.linux());
            case Guest.Firmware firmware ->
                    new Guest.Firmware(
                            firmware.firmware(),
                            firmware.variables(),
                            firmware.debug(),
                            hide(firmware.cloudInit()));
            case Guest.Saved saved ->
                    new Guest.Saved(
                            saved.snapshot(), hide(saved.origin()), saved.piped(), saved.script());
            case Guest.Stock _, Guest.Kernel _, Guest.Debian _ -> guest;
        };
    }

    private static ImageOverrides hide(ImageOverrides changes) {
        Map<String, Optional<String>> variables = new LinkedHashMap<>(changes.environment());
        variables.replaceAll((_, value) -> value.map(_ -> HIDDEN));
        return new ImageOverrides(
                variables, changes.workingFolder(), changes.user(), changes.entrypoint());
    }

    private static CloudInit hide(CloudInit settings) {
        return new CloudInit(
                settings.firstBoot(),
                settings.user(),
                settings.commands().stream().map(_ -> HIDDEN).toList(),
                settings.userData() == null ? null : HIDDEN);
    }
}
