package io.queztl;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.VmSpecJson;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Every method of the builder, with every kind of guest, changes the VM or is refused. */
class VmBuilderTest {
    private static final Map<String, String> TEXTS =
            Map.of(
                    "volume", "/v",
                    "readOnlyVolume", "/v",
                    "workingFolder", "/w",
                    "limits", "cpu=0.5",
                    "network", "none");

    @TempDir Path folder = Path.of("");

    private static VmBuilder guest(String kind) {
        return switch (kind) {
            case "stock" -> Vm.builder();
            case "kernel" -> Vm.builder().kernel(Path.of("/k"));
            case "initrd" -> Vm.builder().initrd(Path.of("/i"));
            default -> Vm.builder().image(kind);
        };
    }

    private Object sample(Method method, Class<?> type) {
        return switch (type.getSimpleName()) {
            case "int" -> 2;
            case "String" -> TEXTS.getOrDefault(method.getName(), "other");
            case "String[]" -> new String[] {"true"};
            case "Path" -> folder;
            case "MiB" -> MiB.of(1024);
            case "DiskFormat" -> DiskFormat.RAW;
            default -> throw new AssertionError("give a sample of " + type);
        };
    }

    @ParameterizedTest
    @ValueSource(strings = {"stock", "alpine", "debian", "kernel", "initrd"})
    void eachMethod_changesTheDescription_orIsRefused(String kind) throws Exception {
        String plain = VmSpecJson.write(guest(kind).spec());
        List<String> refused = new ArrayList<>();
        for (Method method : VmBuilder.class.getDeclaredMethods()) {
            if (!Modifier.isPublic(method.getModifiers())
                    || method.getReturnType() != VmBuilder.class) {
                continue;
            }
            VmBuilder builder = guest(kind);
            method.invoke(
                    builder,
                    Arrays.stream(method.getParameterTypes())
                            .map(type -> sample(method, type))
                            .toArray());
            try {
                String changed = VmSpecJson.write(Vm.guarded(builder::spec));
                assertThat(changed).as(method.getName()).isNotEqualTo(plain);
            } catch (QueztlException e) {
                refused.add(method.getName());
            }
        }
        String ofImages = "environment user workingFolder hostName";
        String expected =
                switch (kind) {
                    case "stock" -> ofImages;
                    case "alpine" -> "kernel initrd";
                    case "debian" -> "kernel initrd command environment user workingFolder";
                    case "kernel" -> ofImages + " image volume readOnlyVolume";
                    default -> ofImages + " image volume readOnlyVolume command";
                };
        assertThat(refused).containsExactlyInAnyOrder(expected.split(" "));
    }
}
