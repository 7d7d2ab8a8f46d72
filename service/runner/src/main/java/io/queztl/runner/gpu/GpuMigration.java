package io.queztl.runner.gpu;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.machine.compute.ComputeService;
import io.queztl.vmm.migration.ExtensionOutput;
import io.queztl.vmm.migration.ExtensionPhase;
import io.queztl.vmm.migration.SourceExtension;
import io.queztl.vmm.migration.TargetExtension;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;

/** Carries a GPU's sessions and memory to a migration's target while the guest is paused. */
public final class GpuMigration {
    private static final String NAME = "gpu";

    /** More than programs and messages can add to the device memory. */
    private static final long MAX_OTHER_BYTES = 512 << 20;

    private GpuMigration() {}

    /** The source's end. */
    public record Sender(ComputeService gpu) implements SourceExtension {
        @Override
        public String name() {
            return NAME;
        }

        @Override
        public void send(ExtensionPhase phase, ExtensionOutput out) throws IOException {
            if (phase != ExtensionPhase.DOWNTIME) {
                return;
            }
            gpu.save(
                    new OutputStream() {
                        @Override
                        public void write(int value) throws IOException {
                            out.send(new byte[] {(byte) value});
                        }

                        @Override
                        public void write(byte[] bytes, int start, int length) throws IOException {
                            for (int at = start, end = start + length;
                                    at < end;
                                    at += ExtensionOutput.MAX_MESSAGE) {
                                out.send(
                                        Arrays.copyOfRange(
                                                bytes,
                                                at,
                                                Math.min(end, at + ExtensionOutput.MAX_MESSAGE)));
                            }
                        }
                    });
        }
    }

    /** The target's end, which collects the state in a file without a name. */
    public static final class Receiver implements TargetExtension {
        private final ComputeService gpu;
        private final FileChannel spool;

        /** Receives into {@code gpu}, by way of the cache folder. */
        public Receiver(ComputeService gpu, Home home) throws IOException {
            this.gpu = gpu;
            spool =
                    FileChannel.open(
                            Files.createTempFile(CacheFolder.of(home).folder("llvm"), "state", ""),
                            StandardOpenOption.READ,
                            StandardOpenOption.WRITE,
                            StandardOpenOption.DELETE_ON_CLOSE);
        }

        @Override
        public String name() {
            return NAME;
        }

        @Override
        public void receive(byte[] message) throws IOException {
            if (spool.position() > gpu.usage().memoryLimit() + MAX_OTHER_BYTES) {
                throw new IOException("the GPU's state is larger than its memory");
            }
            Channels.newOutputStream(spool).write(message);
        }

        @Override
        public void end(ExtensionPhase phase, ExtensionOutput reply) throws IOException {
            if (phase == ExtensionPhase.DOWNTIME) {
                try (spool) {
                    gpu.load(Channels.newInputStream(spool.position(0)));
                }
            }
        }

        @Override
        public void aborted() {
            try {
                spool.close();
            } catch (IOException e) {
                // Its content is of no use any more.
            }
        }
    }
}
