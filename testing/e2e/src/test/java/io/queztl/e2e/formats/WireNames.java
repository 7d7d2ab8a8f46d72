package io.queztl.e2e.formats;

import io.queztl.api.LaunchJson;
import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.access.AccessService;
import io.queztl.api.appliance.ApplianceService;
import io.queztl.api.cluster.AsidePeer;
import io.queztl.api.cluster.FailoverService;
import io.queztl.api.cluster.GpuLending;
import io.queztl.api.cluster.Invitations;
import io.queztl.api.cluster.NodeLending;
import io.queztl.api.control.Follower;
import io.queztl.api.control.VmStream;
import io.queztl.api.migration.MigrationStatus;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.task.TaskService;
import io.queztl.base.Secret;
import io.queztl.cluster.access.AccessPeer;
import io.queztl.cluster.backup.BackupPeer;
import io.queztl.cluster.checkpoint.CheckpointPeer;
import io.queztl.cluster.content.ContentPeer;
import io.queztl.cluster.content.DataPeer;
import io.queztl.cluster.failover.LeaseService;
import io.queztl.cluster.group.GroupPeer;
import io.queztl.cluster.member.Admission;
import io.queztl.cluster.member.Heartbeat;
import io.queztl.cluster.migration.Belongings;
import io.queztl.cluster.migration.MigrationSource;
import io.queztl.cluster.migration.MigrationTarget;
import io.queztl.cluster.network.NodeNetworks;
import io.queztl.cluster.raft.Replication;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.view.VmOwner;
import io.queztl.docker.cluster.Engine;
import io.queztl.node.serve.PeerService;
import io.queztl.runner.migration.RunSetup;
import io.queztl.store.backup.StoredSchedule;
import io.queztl.store.checkpoint.CheckpointStatus;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.network.NetworkPlan;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.Restarts;
import java.lang.reflect.AnnotatedType;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The Java names that other processes see in JSON, one fact a line: services, methods, parameters,
 * record components, enum constants and the kinds of sealed types. An addition to the code only
 * adds lines. {@code fixtures/write-calls.sh} compiles this class against a release's jars.
 */
final class WireNames {
    /** The interfaces that are given to an {@code RpcServer}. */
    static final List<Class<?>> SERVED =
            List.of(
                    AccessPeer.class,
                    AccessService.class,
                    Admission.class,
                    ApplianceService.class,
                    AsidePeer.class,
                    BackupPeer.class,
                    CheckpointPeer.class,
                    ContentPeer.class,
                    DataPeer.class,
                    Engine.class,
                    FailoverService.class,
                    GpuLending.class,
                    GroupPeer.class,
                    Heartbeat.HeartbeatService.class,
                    Invitations.class,
                    LeaseService.class,
                    MigrationSource.class,
                    MigrationTarget.class,
                    Node.class,
                    NodeLending.class,
                    NodeNetworks.class,
                    PeerService.class,
                    Replication.class,
                    TaskService.class,
                    VmOwner.class);

    /** The previous release has this call, but sends it only to nodes that are older still. */
    static final String RETIRED = "BackupService.schedule";

    /** What travels outside of calls: in Raft's log, to and from runners, and between runners. */
    private static final List<Class<?>> MESSAGES =
            List.of(
                    Change.class,
                    LaunchJson.Options.class,
                    LaunchJson.Envelope.class,
                    RunSetup.class);

    /** The records that are stored as small JSON files, by their files' names. */
    static final Map<String, Class<? extends Record>> FILES =
            Map.ofEntries(
                    Map.entry("aside.json", AsideStore.Origin.class),
                    Map.entry("backup.json", StoredSchedule.class),
                    Map.entry("belongings.json", Belongings.class),
                    Map.entry("checkpoint.json", CheckpointStatus.class),
                    Map.entry("cluster.state", NetworkPlan.class),
                    Map.entry("lineage.json", Lineage.class),
                    Map.entry("migration.json", MigrationStatus.class),
                    Map.entry("place.json", Place.class),
                    Map.entry("placement.json", PlacementSpec.class),
                    Map.entry("restarts.json", Restarts.class),
                    Map.entry("resume.json", RestoredState.Resume.class));

    private final SortedSet<String> lines = new TreeSet<>();
    private final Set<Class<?>> visited = new HashSet<>();

    private WireNames() {}

    static SortedSet<String> all() {
        WireNames names = new WireNames();
        for (Class<?> service : services()) {
            calls(service).forEach(method -> names.describe(service, method));
        }
        MESSAGES.forEach(names::shape);
        FILES.values().forEach(names::shape);
        return names.lines;
    }

    /** Returns the served interfaces, and those that their methods return. */
    static List<Class<?>> services() {
        List<Class<?>> services = new ArrayList<>(SERVED);
        SERVED.stream()
                .flatMap(service -> Arrays.stream(service.getMethods()))
                .map(Method::getReturnType)
                .filter(WireNames::isService)
                .distinct()
                .sorted(Comparator.comparing(Class::getSimpleName))
                .forEach(services::add);
        return services;
    }

    /** Returns the methods that a client sends to the server. */
    static List<Method> calls(Class<?> service) {
        return Arrays.stream(service.getMethods())
                .filter(method -> Modifier.isAbstract(method.getModifiers()))
                .filter(method -> !isService(method.getReturnType()))
                .sorted(Comparator.comparing(Method::getName))
                .toList();
    }

    /** Returns the records that implement a sealed interface, or the type itself. */
    static Stream<Class<?>> kinds(Class<?> type) {
        return type.isSealed()
                ? Arrays.stream(type.getPermittedSubclasses()).flatMap(WireNames::kinds)
                : Stream.of(type);
    }

    private static boolean isService(Class<?> type) {
        return type.isInterface() && !type.isSealed() && type != VmStream.class && isOurs(type);
    }

    private static boolean isOurs(Class<?> type) {
        return type.getName().startsWith("io.queztl.");
    }

    private void describe(Class<?> service, Method method) {
        String call = service.getSimpleName() + "." + method.getName();
        AnnotatedType[] parameters = method.getAnnotatedParameterTypes();
        for (int i = 0; i < parameters.length; i++) {
            describe(call + " argument " + i, parameters[i]);
        }
        lines.add(call + " result: " + shape(method.getGenericReturnType()));
    }

    private void describe(String place, AnnotatedType type) {
        lines.add(place + ": " + shape(type.getType()));
        if (type.isAnnotationPresent(Nullable.class)) {
            lines.add(place + " is optional");
        }
    }

    /** Returns what a type is in JSON, and describes the types that it is made of. */
    private String shape(Type type) {
        if (type instanceof ParameterizedType generic
                && generic.getRawType() instanceof Class<?> raw) {
            Type[] arguments = generic.getActualTypeArguments();
            if (raw == Optional.class) {
                return shape(arguments[0]);
            }
            if (Collection.class.isAssignableFrom(raw)) {
                return "array of " + shape(arguments[0]);
            }
            if (Map.class.isAssignableFrom(raw)) {
                return "map of " + shape(arguments[1]);
            }
            return isOurs(raw) ? shape(raw) : "callback of " + shape(arguments[0]);
        }
        if (!(type instanceof Class<?> plain)) {
            return "the operation's result";
        }
        if (plain == Secret.class) {
            return "string";
        }
        if (VmSpecJson.TEXTS.containsKey(plain) || !isOurs(plain)) {
            return switch (plain.getSimpleName()) {
                case "int", "long", "Integer", "Long" -> "integer";
                default -> plain.getSimpleName().toLowerCase(Locale.ROOT);
            };
        }
        // A definition is a VM description, whose members are not named by its components.
        boolean opaque = Set.of(VmDefinition.class, VmStream.class, Follower.class).contains(plain);
        if (!opaque && visited.add(plain)) {
            describe(plain);
        }
        return name(plain);
    }

    private void describe(Class<?> type) {
        if (type.isEnum()) {
            for (Object constant : type.getEnumConstants()) {
                lines.add(name(type) + " may be " + ((Enum<?>) constant).name());
            }
        } else if (type.isSealed()) {
            kinds(type).forEach(kind -> lines.add(name(type) + " may be " + shape(kind)));
        } else {
            for (RecordComponent component : type.getRecordComponents()) {
                describe(name(type) + "." + component.getName(), component.getAnnotatedType());
            }
        }
    }

    private static String name(Class<?> type) {
        return type.getName().substring(type.getPackageName().length() + 1).replace('$', '.');
    }
}
