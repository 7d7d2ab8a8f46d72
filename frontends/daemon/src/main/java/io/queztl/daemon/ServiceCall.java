package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.RestoreOptions;
import io.queztl.api.StreamRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.VmUpdate;
import io.queztl.api.access.Role;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPath;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.RestoreRequest;
import io.queztl.api.backup.ScheduleRequest;
import io.queztl.api.backup.VmSelection;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.control.Operation;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.store.access.AuditText;
import io.queztl.vmm.config.Membership;
import java.lang.reflect.Method;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A call of {@code Node} or another service, as permissions and the audit log name it.
 *
 * @param action such as {@code vm.stop} or {@code volume.create}; for {@code Node.call} and {@code
 *     Node.open}, {@code control.} or {@code stream.} and the request's type
 * @param arguments writes through to those of the call
 */
record ServiceCall(String action, List<@Nullable Object> arguments) {
    static ServiceCall of(Class<?> service, Method method, @Nullable Object[] arguments) {
        String noun = service == Node.class ? "vm" : name(service).replace("Service", "");
        String action =
                switch (arguments.length == 2 ? arguments[1] : null) {
                    case Operation<?> operation -> "control." + name(operation.getClass());
                    case StreamRequest.Resumable stream ->
                            "stream." + name(stream.output().getClass());
                    case StreamRequest stream -> "stream." + name(stream.getClass());
                    case null, default -> noun + "." + method.getName();
                };
        return new ServiceCall(action, Arrays.asList(arguments));
    }

    private static String name(Class<?> type) {
        return Character.toLowerCase(type.getSimpleName().charAt(0))
                + type.getSimpleName().substring(1);
    }

    <T> T get(int index, Class<T> type) {
        return type.cast(Objects.requireNonNull(arguments.get(index)));
    }

    /** Returns the name that this call would take from a stopped VM; null for none. */
    @Nullable String takenName() {
        return switch (action) {
            case "vm.run" -> get(0, VmDefinition.class).spec().name();
            case "snapshot.restore" -> get(1, RestoreOptions.class).name();
            default -> null;
        };
    }

    /**
     * Describes the arguments: names, which are strings, and the types that {@link #describe}
     * lists. So variables, the arguments of programs, input and a {@code Secret} do not appear.
     *
     * @param names replaces the id of a VM by its name
     */
    String subject(UnaryOperator<String> names) {
        return arguments.stream()
                .map(each -> each instanceof String text ? names.apply(text) : describe(each))
                .filter(text -> !text.isEmpty())
                .collect(Collectors.joining(" "));
    }

    private static String describe(@Nullable Object argument) {
        return switch (argument) {
            case VmDefinition vm ->
                    (Objects.toString(vm.spec().name(), "")
                                    + " "
                                    + (vm.spec().guest() instanceof Guest.Image image
                                            ? image.image()
                                            : ""))
                            .strip();
            case StreamRequest.Exec exec ->
                    exec.program().script() != null
                            ? "sh"
                            : exec.program().words().stream().findFirst().orElse("");
            case RestoreOptions options -> Objects.toString(options.name(), "");
            case NetworkRequest network -> network.name();
            case Membership member -> member.network();
            case VmUpdate change -> AuditText.changes(change);
            case GroupPolicy.Patch change -> AuditText.changes(change);
            case ScheduleRequest _, RestoreRequest _, VmSelection _, BackupPath _ ->
                    String.valueOf(argument);
            case Map<?, ?> labels when !labels.isEmpty() && areNames(labels.values()) ->
                    labels.toString();
            case List<?> names when !names.isEmpty() && areNames(names) -> names.toString();
            case Role _, Path _, Long _, ImageReference _, BackupPlace _ ->
                    String.valueOf(argument);
            case null, default -> "";
        };
    }

    private static boolean areNames(Collection<?> values) {
        return values.stream().allMatch(String.class::isInstance);
    }

    /** Adds the name of what a call has created or chosen to its subject. */
    static String subject(String before, @Nullable Object result) {
        String made =
                switch (result) {
                    case VmInfo vm -> vm.name();
                    case Operation.Taken snapshot -> snapshot.name();
                    case BackupInfo backup -> backup.name();
                    case String name -> name;
                    case List<?> names when areNames(names) -> names.toString();
                    case null, default -> "";
                };
        return made.isEmpty() || (" " + before + " ").contains(" " + made + " ")
                ? before
                : (before + " -> " + made).strip();
    }
}
