package io.queztl.store.vm;

import io.queztl.base.process.AttachedInput;
import io.queztl.base.process.HostIo;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;

/**
 * The output of a container's command, which Docker's clients read and attach to. It is the part of
 * the VM's log that is marked as the command's ({@code docs/formats/vms.md}).
 */
public final class OutputLog {
    /** The stream of a frame. */
    public enum Kind {
        OUTPUT,
        ERRORS
    }

    /**
     * A piece of output.
     *
     * @param time when the command wrote it, or began its line
     */
    public record Frame(Kind kind, Instant time, byte[] data) {}

    private OutputLog() {}

    /**
     * Returns the file that only containers have. It is empty, unless it is an {@link OutputFile}.
     */
    public static Path file(StoredVm vm) {
        return vm.folder().resolve("output");
    }

    /** Makes a new VM a container. */
    public static void begin(StoredVm vm) throws IOException {
        Files.createFile(file(vm));
    }

    /** Returns the streams for a run of a VM: a container takes its input from attached clients. */
    public static HostIo streams(StoredVm vm, HostIo io) {
        return Files.exists(file(vm))
                ? new HostIo(
                        new AttachedInput(), io.out(), io.err(), null, io.standard(), io.errors())
                : io;
    }
}
