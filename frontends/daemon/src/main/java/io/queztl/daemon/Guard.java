package io.queztl.daemon;

import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.access.Role;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.state.VmRecord;
import io.queztl.node.LocalNode;
import io.queztl.node.NameHolder;
import io.queztl.store.access.AuditText;
import java.lang.invoke.MethodHandles;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Gives each caller its own view of the services, in which every call passes {@link Permissions}
 * and is audited. REST and remote command lines share it, so they cannot disagree.
 */
final class Guard {
    private final Node node;
    private final LocalNode local;
    private final DaemonPart part;
    private final Auditor auditor;
    private final HostRule host;
    private final Permissions permissions;
    private final HiddenValues hidden;

    Guard(Node node, LocalNode local, DaemonPart part, Auditor auditor) {
        this.node = node;
        this.local = local;
        this.part = part;
        this.auditor = auditor;
        host = new HostRule(node, local.home());
        permissions = new Permissions(node, host);
        hidden = new HiddenValues(host);
    }

    Node node(Caller caller) {
        return view(caller, Node.class, node);
    }

    /** Returns a caller's view of a service, and of those that it returns. */
    <T> T view(Caller caller, Class<T> type, Object target) {
        InvocationHandler handler =
                (proxy, method, given) -> {
                    @Nullable Object[] arguments = given == null ? new Object[0] : given;
                    if (method.getDeclaringClass() == Object.class) {
                        return invoke(target, method, arguments);
                    }
                    if (RpcJson.isService(method.getReturnType())) {
                        return view(
                                caller,
                                method.getReturnType(),
                                Objects.requireNonNull(invoke(target, method, arguments)));
                    }
                    return method.isDefault()
                            ? InvocationHandler.invokeDefault(proxy, method, arguments)
                            : call(caller, ServiceCall.of(type, method, arguments), target, method);
                };
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private @Nullable Object call(Caller caller, ServiceCall call, Object target, Method method)
            throws Throwable {
        // Neither the daemon's working directory nor one of another host suits a client's paths.
        call.arguments()
                .replaceAll(each ->
                        each instanceof VmDefinition vm && call.action().startsWith("vm.")
                                ? vm.withFolder(Path.of(System.getProperty("user.home")))
                                : each);
        boolean audited = Permissions.isAudited(call);
        String subject = audited ? call.subject(this::vmName) : "";
        NameHolder holder = null;
        try {
            permissions.check(caller, call);
            holder = NameHolder.of(node, call.takenName());
            Object result = invoke(target, method, call.arguments().toArray());
            if (audited) {
                auditor.done(caller, call.action(), ServiceCall.subject(subject, result));
            }
            return hidden.forCaller(caller, result);
        } catch (Exception e) {
            if (audited
                    || e instanceof CommandException known && known.code() == ErrorCode.DENIED) {
                auditor.failed(
                        caller, call.action(), audited ? subject : call.subject(this::vmName), e);
            }
            throw e;
        } finally {
            if (holder != null) {
                holder.recordRename((action, names) -> auditor.done(caller, action, names));
            }
        }
    }

    /** Not Method.invoke, whose native frame would pin a virtual thread to its carrier. */
    private static @Nullable Object invoke(
            Object target, Method method, @Nullable Object[] arguments) throws Throwable {
        return MethodHandles.publicLookup()
                .unreflect(method)
                .bindTo(target)
                .invokeWithArguments(Arrays.asList(arguments));
    }

    /** Replaces the id of a VM, or its usual prefix, by its name. Asks no other node. */
    String vmName(String text) {
        if (!text.matches("[0-9a-f]{12,64}")) {
            return text;
        }
        return part.state().vms().values().stream()
                .filter(vm -> vm.id().startsWith(text))
                .map(VmRecord::name)
                .findFirst()
                .orElseGet(() -> AuditText.vmName(local.home(), text));
    }

    /** Applies a check to all but admins, outside any call of a service. */
    void check(Caller caller, String action, String subject, Consumer<HostRule> check) {
        try {
            if (!caller.has(Role.ADMIN)) {
                check.accept(host);
            }
        } catch (CommandException e) {
            auditor.failed(caller, action, subject, e);
            throw e;
        }
    }
}
