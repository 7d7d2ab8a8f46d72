package io.queztl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.VmDefinition;
import io.queztl.vmm.config.DiskConfig;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Every method of the builder, with every kind of guest, changes the VM or is refused. */
class VmBuilderTest {
    private static final Map<String, String> TEXTS =
            Map.of(
                    "volume",
                    "/v",
                    "readOnlyVolume",
                    "/v",
                    "workingFolder",
                    "/w",
                    "limits",
                    "cpu=0.5",
                    "vfio",
                    "03:00.0",
                    "network",
                    "none");

    @TempDir Path folder = Path.of("");

    private VmHost host() {
        return VmHost.of(Map.of("HOME", folder.toString(), "XDG_RUNTIME_DIR", folder.toString()));
    }

    private VmBuilder guest(String kind) {
        return switch (kind) {
            case "stock" -> host().builder();
            case "kernel" -> host().builder().kernel(Path.of("/k"));
            case "initrd" -> host().builder().initrd(Path.of("/i"));
            default -> host().builder().image(kind);
        };
    }

    private Object sample(Method method, Class<?> type) {
        return switch (type.getSimpleName()) {
            case "int" -> method.getName().equals("screen") ? 640 : 2;
            case "Gpu" -> Gpu.simulator();
            case "String" -> TEXTS.getOrDefault(method.getName(), "other");
            case "String[]" -> new String[] {"true"};
            case "Path" -> folder;
            case "MiB" -> MiB.of(1024);
            case "DiskFormat" -> DiskFormat.RAW;
            case "Disk" -> Disk.of(folder, DiskFormat.QCOW2);
            case "Network" -> host().createNetwork("backend");
            case "Tap" -> Tap.named("tap0");
            case "Accelerator" -> Accelerator.KVM;
            case "HealthCheck" -> HealthCheck.of("true");
            case "RestartPolicy" -> RestartPolicy.ALWAYS;
            default -> throw new AssertionError("give a sample of " + type);
        };
    }

    @ParameterizedTest
    @ValueSource(strings = {"stock", "alpine", "debian", "kernel", "initrd"})
    void eachMethod_changesTheDescription_orIsRefused(String kind) throws Exception {
        VmDefinition plain = guest(kind).definition();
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
                VmDefinition changed = Failures.call(builder::definition);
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
                    case "kernel" -> ofImages + " image volume readOnlyVolume healthCheck";
                    default -> ofImages + " image volume readOnlyVolume healthCheck command";
                };
        assertThat(refused).containsExactlyInAnyOrder((expected + " kernelModules").split(" "));
    }

    @Test
    void wrongAddressesAndDescriptions_areRefused() {
        Tap tap = Tap.named("tap0").address("10.0.0.2/24");
        for (Tap wrong :
                List.of(
                        tap.address("10.0.0.2"),
                        tap.address("10.0.0.2/33"),
                        tap.hostAddress("10.0.1.1/24"),
                        tap.hostAddress("10.0.0.1/24").bridge("br0"))) {
            assertThatThrownBy(() -> host().builder().tap(wrong).build())
                    .isInstanceOf(QueztlException.class)
                    .hasMessageContaining("TAP interface");
        }
        assertThatThrownBy(() -> guest("debian").tap(tap).build())
                .hasMessageContaining("set it in the guest");
        assertThatThrownBy(() -> host().fromDescription("{"))
                .isInstanceOf(QueztlException.class)
                .hasMessageContaining("invalid JSON");
    }

    @Test
    void typedDevices_equalTheirOptions() {
        VmBuilder typed =
                host().builder()
                        .tap(Tap.named("tap0").bridge("br0").queues(2))
                        .network(host().createNetwork("backend").alias("db").address("10.0.0.9"));
        VmBuilder text =
                host().builder()
                        .network("tap,name=tap0,bridge=br0,queues=2")
                        .network("backend,alias=db,ip=10.0.0.9");
        assertThat(typed.definition()).isEqualTo(text.definition());
        assertThat(
                        Disk.of(Path.of("/a"), DiskFormat.QCOW2)
                                .readOnly()
                                .discardWrites()
                                .writeThrough()
                                .serial("s")
                                .config())
                .isEqualTo(
                        DiskConfig.parse(
                                "/a,format=qcow2,ro,snapshot,cache=writethrough,serial=s"));
    }

    @Test
    void invalidSettings_areRefusedByBuild() {
        List<VmBuilder> invalid =
                List.of(
                        host().builder().tap(Tap.named("a/b")),
                        host().builder().tap(Tap.named("tap0").queues(0)),
                        host().builder().network(Network.named("missing")),
                        host().builder().noNetwork().publish(80),
                        host().builder().publish(70_000),
                        host().builder().volume(folder, "relative"),
                        host().builder().healthCheck(HealthCheck.of()),
                        host().builder()
                                .disk(Disk.of(folder, DiskFormat.RAW).serial("x".repeat(21))));
        for (VmBuilder builder : invalid) {
            assertThatExceptionOfType(QueztlException.class)
                    .isThrownBy(builder::build)
                    .satisfies(e ->
                            assertThat(e.code()).isEqualTo(QueztlException.Code.INVALID_ARGUMENT));
        }
    }
}
