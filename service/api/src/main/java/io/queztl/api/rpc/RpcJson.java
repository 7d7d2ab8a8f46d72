package io.queztl.api.rpc;

import io.queztl.api.Node;
import io.queztl.api.PlacementJson;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDefinitionJson;
import io.queztl.api.control.ControlException;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.control.VmStream;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The JSON format of arguments and results. Unknown fields are ignored, so that a newer version can
 * add some.
 */
public final class RpcJson {
    private static final String SOURCE = "the VM definition from another process";

    private RpcJson() {}

    /**
     * Returns the format for a node. Paths of volumes in a VM's description are relative to its
     * Home.
     */
    public static RecordJson of(Home home) {
        Map<Class<?>, RecordJson.Text<?>> texts = new HashMap<>(VmSpecJson.TEXTS);
        texts.put(Instant.class, new RecordJson.Text<>(Instant::toString, Instant::parse));
        texts.put(Duration.class, new RecordJson.Text<>(Duration::toString, Duration::parse));
        return new RecordJson(texts, Map.of(), false)
                .with(
                        Map.of(
                                VmDefinition.class,
                                new RecordJson.Codec<VmDefinition>(
                                        vm -> VmDefinitionJson.members(vm, home),
                                        members -> VmDefinitionJson.read(members, SOURCE, home)),
                                VmSpec.class,
                                new RecordJson.Codec<VmSpec>(
                                        spec -> VmSpecJson.members(spec, home),
                                        members -> VmSpecJson.read(members, SOURCE, home)),
                                PlacementSpec.class,
                                new RecordJson.Codec<PlacementSpec>(
                                        PlacementJson::members, PlacementJson::readMessage),
                                Operation.class,
                                new RecordJson.Codec<Operation<?>>(RpcJson::write, RpcJson::read)));
    }

    private static Map<String, @Nullable Object> write(Operation<?> operation) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("name", Operations.name(operation));
        members.put("arguments", RecordJson.PLAIN.write((Record) operation));
        return members;
    }

    private static Operation<?> read(Map<?, ?> members) {
        try {
            Map<String, @Nullable Object> arguments = new HashMap<>();
            if (members.get("arguments") instanceof Map<?, ?> values) {
                values.forEach((name, value) -> arguments.put(String.valueOf(name), value));
            }
            return Operations.read(String.valueOf(members.get("name")), new JsonObject(arguments));
        } catch (ControlException e) {
            throw new CommandException(ErrorCode.CONFLICT, String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Returns the type of a method's result, which for {@link Node#call} depends on the operation.
     */
    static Type resultType(Method method, @Nullable Object[] arguments) {
        for (Object argument : arguments) {
            if (argument instanceof Operation<?> operation
                    && method.getGenericReturnType() instanceof TypeVariable<?>) {
                return operation.result();
            }
        }
        return method.getGenericReturnType();
    }

    /** Returns the type that the {@link Consumer} parameter with this index accepts. */
    static Type callbackType(Method method, int index) {
        return ((ParameterizedType) method.getGenericParameterTypes()[index])
                .getActualTypeArguments()[0];
    }

    /**
     * Returns whether a result of this type is a further service, such as that of {@link
     * Node#snapshots}.
     */
    public static boolean isService(Class<?> type) {
        return type.isInterface()
                && !type.isSealed()
                && type != VmStream.class
                && type.getName().startsWith("io.queztl.");
    }
}
