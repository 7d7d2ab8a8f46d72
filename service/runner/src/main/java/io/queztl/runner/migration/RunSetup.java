package io.queztl.runner.migration;

import io.queztl.api.control.Operation;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.vm.OutputLog;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * What the target's runner needs besides the machine's state, as the source sends it before
 * pre-copy. The components are JSON keys ({@code docs/formats/launch.md}).
 *
 * @param folder the VM's folder at the source
 * @param spec a VM description of the machine as it was built, with absolute paths
 * @param disks one for each disk of the spec
 * @param accelerator that the VM is to use
 * @param size the vCPUs and memory that the guest has now
 * @param clockOffsetNanos how far the date was ahead of the guest's time when the guest last had it
 * @param agent whether the agent serves clients
 * @param output whether the VM has an {@link OutputLog}
 */
public record RunSetup(
        String name,
        String folder,
        String spec,
        List<Disk> disks,
        AcceleratorChoice accelerator,
        Operation.SizeState size,
        long uptimeMillis,
        long clockOffsetNanos,
        boolean agent,
        boolean output) {
    /** The name of the stream's extension that carries it. */
    static final String EXTENSION = "run";

    /** How the target obtains the file of a disk. */
    public enum Origin {
        /** It exists at the target. */
        EXISTING,
        /** The target creates it, and the stream fills it. */
        CREATED,
        /** Like {@link #CREATED}, but it is deleted once it is open. */
        TEMPORARY,
        /** The target writes the cloud-init disk anew. */
        SEED
    }

    /**
     * One disk.
     *
     * @param backing the file that a new disk is an overlay of, or null
     */
    public record Disk(
            Origin origin, @Nullable String backing, @Nullable ImageFormat backingFormat) {}

    byte[] encode() {
        return VmSpecJson.text(RecordJson.PLAIN.write(this)).getBytes(StandardCharsets.US_ASCII);
    }

    static RunSetup decode(byte[] bytes) throws IOException {
        try {
            if (Json.parse(new String(bytes, StandardCharsets.UTF_8))
                    instanceof Map<?, ?> members) {
                return RecordJson.PLAIN.read(RunSetup.class, members);
            }
            throw new IOException("the source's description of the VM is not a JSON object");
        } catch (Json.SyntaxException | RecordJson.ShapeException e) {
            throw new IOException(
                    "the source's description of the VM is invalid: " + e.getMessage(), e);
        }
    }
}
