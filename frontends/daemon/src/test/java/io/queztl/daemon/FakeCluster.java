package io.queztl.daemon;

import io.queztl.api.GroupService;
import io.queztl.api.HostUsage;
import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.VmRef;
import io.queztl.api.backup.BackupService;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.cluster.MigrationResult;
import io.queztl.api.cluster.MigrationService;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.cluster.SettingInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.ErrorDetail;
import io.queztl.base.Secret;
import io.queztl.base.json.RecordJson;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Three nodes, of which 'c' is silent, with the VM 'web' on 'b' and 'lost' on 'c'. */
final class FakeCluster implements MigrationService {
    private static final SettingInfo SETTING = new SettingInfo("rebalance", "on", "off", "moves");

    final List<String> calls = new CopyOnWriteArrayList<>();

    /** A migration waits for an element: whether it succeeds. */
    final BlockingQueue<Boolean> outcomes = new LinkedBlockingQueue<>();

    volatile @Nullable VmDefinition definition;

    volatile @Nullable ClusterStatus status =
            new ClusterStatus(
                    "id",
                    "a",
                    "a",
                    true,
                    List.of(
                            member("a", "leader", true),
                            member("b", "voter", true),
                            member("c", "voter", false)));

    private static NodeInfo member(String name, String role, boolean reachable) {
        return new NodeInfo(name, name + ":7450", role, reachable, false, "1", 4, 1, 4096, 1024, 1);
    }

    private static VmInfo vm(Map<String, Object> members) {
        try {
            return RecordJson.PLAIN.read(VmInfo.class, members);
        } catch (RecordJson.ShapeException e) {
            throw new AssertionError(e);
        }
    }

    /** Only the methods that the cluster's routes call. */
    Node node() {
        List<VmInfo> vms =
                List.of(
                        vm(Map.of("name", "web", "state", "running", "pid", 1L, "node", "b")),
                        vm(Map.of("name", "lost", "state", VmInfo.UNKNOWN, "node", "c")));
        ClusterService members =
                partial(
                        ClusterService.class,
                        (method, arguments) ->
                                switch (method) {
                                    case "token" -> Secret.of("t-" + arguments[0]);
                                    case "settings" -> List.of(SETTING);
                                    case "setting", "configure" ->
                                            record(method, arguments, SETTING);
                                    case "label" -> record(method, arguments, Map.of());
                                    default -> status;
                                });
        return partial(
                Node.class,
                (method, arguments) ->
                        switch (method) {
                            case "cluster" -> members;
                            case "migrations" -> this;
                            case "groups" -> partial(GroupService.class, this::groups);
                            case "backups" -> partial(BackupService.class, (_, _) -> List.of());
                            case "list" -> vms;
                            case "usage" -> new HostUsage(1.5, 4096);
                            case "resolve" -> resolve(arguments[0]);
                            default -> throw new CommandException(ErrorCode.UNAVAILABLE, method);
                        });
    }

    private Object record(String method, Object[] arguments, Object result) {
        calls.add(method + " " + Arrays.toString(arguments));
        return result;
    }

    /** There is one group, 'api', whose members have the definition that was last given. */
    private @Nullable Object groups(String method, Object[] arguments) {
        GroupInfo.Instance member =
                new GroupInfo.Instance("api-1", "1", "b", 1, "serving", null, null);
        GroupInfo group =
                new GroupInfo(
                        "api",
                        "9",
                        GroupInfo.READY,
                        "web:1",
                        1,
                        GroupPolicy.DEFAULT,
                        1,
                        1,
                        null,
                        0,
                        null,
                        List.of(),
                        Map.of(),
                        List.of(member),
                        List.of());
        if (method.equals("list")) {
            return List.of(group);
        }
        if (!arguments[0].equals("api")) {
            throw new CommandException(ErrorCode.NOT_FOUND, "no such group.");
        }
        if (method.equals("definition")) {
            return definition;
        }
        calls.add(method);
        for (Object each : arguments) {
            if (each instanceof VmDefinition vm) {
                definition = vm;
            } else if (each instanceof GroupPolicy || each instanceof GroupPolicy.Patch) {
                calls.add(each.toString());
            }
        }
        return group;
    }

    private static VmRef resolve(Object vm) {
        if (!vm.equals("web")) {
            throw new CommandException(ErrorCode.NOT_FOUND, "no such VM.");
        }
        return new VmRef("1234", "web");
    }

    private static <T> T partial(
            Class<T> type, BiFunction<String, Object[], @Nullable Object> answer) {
        return type.cast(
                Proxy.newProxyInstance(
                        type.getClassLoader(),
                        new Class<?>[] {type},
                        (_, method, arguments) -> answer.apply(method.getName(), arguments)));
    }

    @Override
    public MigrationResult migrate(
            String vm,
            @Nullable String node,
            MigrationOptions options,
            Consumer<MigrationProgress> progress)
            throws InterruptedException {
        calls.add("migrate %s %s %s".formatted(vm, node, options));
        progress.accept(new MigrationProgress("web", "pre-copy", 10, 30, 1, 0));
        if (!outcomes.take()) {
            throw new CommandException(ErrorCode.CONFLICT, "the migration was cancelled.")
                    .with(ErrorDetail.MIGRATION_CANCELLED);
        }
        return new MigrationResult("web", "b", node, true, 900, 7000, 40, 2, 0);
    }

    @Override
    public void cancel(String vm) {
        outcomes.add(false);
    }

    @Override
    public void forceCancel(String vm) {
        calls.add("force " + vm);
    }

    @Override
    public DrainResult drain(
            String node, MigrationOptions options, Consumer<MigrationProgress> progress) {
        calls.add("drain %s %s".formatted(node, options.postCopy()));
        return new DrainResult(List.of(), Map.of("web", "it has a TAP interface."), 0);
    }

    @Override
    public void undrain(String node) {
        calls.add("undrain " + node);
    }
}
