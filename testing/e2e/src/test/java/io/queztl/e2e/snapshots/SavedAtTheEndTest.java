package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.GuestConsole;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.testkit.LongTest;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A machine that ends while its disk is still being copied. */
@Timeout(300)
@LongTest
class SavedAtTheEndTest {
    private static final int SIZE = 256 << 20;

    @TempDir Path folder = Path.of("");
    private final byte[] content = new byte[SIZE];

    @BeforeEach
    void makeDisk() throws IOException {
        Path disk = folder.resolve("disk");
        Images.createRaw(disk, SIZE);
        new Random(1).nextBytes(content);
        try (DiskImage image = Images.open(disk, ImageFormat.RAW, ImageOptions.WRITABLE)) {
            image.write(0, MemorySegment.ofArray(content));
        }
    }

    private VirtualMachine start() throws Exception {
        String disk = folder.resolve("disk").toString();
        VmConfig config =
                new SavedGuest(folder, 1, "echo ready; read x")
                        .config(folder.resolve("initrd"))
                        .withDevices(
                                List.of(
                                        new DiskConfig(
                                                disk,
                                                ImageFormat.RAW,
                                                false,
                                                "",
                                                false,
                                                false,
                                                false)));
        GuestConsole console = new GuestConsole();
        VirtualMachine vm =
                new MachineBuilder(config, new SoftwareAccelerator()).console(console).build();
        vm.start();
        console.awaitText("ready");
        return vm;
    }

    /** Saves it on another thread; returns when the copy of the disk has begun. */
    private CompletableFuture<@Nullable Exception> save(VirtualMachine vm) throws Exception {
        CompletableFuture<@Nullable Exception> result = new CompletableFuture<>();
        Thread.ofPlatform()
                .start(() -> {
                    try {
                        vm.save(folder.resolve("saved"));
                        result.complete(null);
                    } catch (Exception e) {
                        result.complete(e);
                    }
                });
        await("the copy")
                .pollInterval(Duration.ofMillis(1))
                .until(() -> Files.exists(folder.resolve("saved/disk0.qcow2")) || result.isDone());
        return result;
    }

    @Test
    void guestThatSwitchesItselfOff_isSavedAll() throws Exception {
        CompletableFuture<@Nullable Exception> saved;
        try (VirtualMachine vm = start()) {
            saved = save(vm);
            assertThat(vm.console().receive(new byte[] {'\n'})).isEqualTo(1);
            assertThat(vm.awaitExit()).isInstanceOf(Outcome.PoweredOff.class);
        }
        assertThat(saved.get()).isNull();
        try (DiskImage copy =
                Images.open(
                        folder.resolve("saved/disk0.qcow2"),
                        ImageFormat.QCOW2,
                        ImageOptions.READ_ONLY)) {
            byte[] found = new byte[SIZE];
            copy.read(0, MemorySegment.ofArray(found));
            assertThat(found).isEqualTo(content);
        }
    }

    /** Whoever stops it does not want to wait. */
    @Test
    void guestThatIsStopped_isSavedAllOrNot() throws Exception {
        CompletableFuture<@Nullable Exception> saved;
        try (VirtualMachine vm = start()) {
            saved = save(vm);
        }
        Exception why = saved.get();
        if (why != null) {
            assertThat(why).isInstanceOf(IOException.class).hasMessageContaining("cancelled");
            assertThat(folder.resolve("saved")).doesNotExist();
        }
        System.out.println("stopped while it was being saved: " + why);
    }
}
