package io.queztl.linux;

import java.io.BufferedOutputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Confines this process with Landlock, and starts the process that acts for it where the kernel's
 * rules are too coarse ({@code docs/inside/confinement.md}). For x86-64 only.
 */
public final class Broker {
    /**
     * The first ABI of Landlock that governs truncation, and the first that confines all threads at
     * once.
     */
    public static final int LEAST_ABI = 3, ALL_THREADS_ABI = 8;

    private static final int VERSION = 1;

    private final ConfineLibrary library = new ConfineLibrary();
    private final LibcFunction begin;
    private final LibcFunction restrict;
    private final LibcFunction lookup;
    private final Map<String, Optional<LibcFunction>> substitutes = new ConcurrentHashMap<>();

    /**
     * Starts the broker, which ends with this process. It must be the only one, and precede the
     * {@link SystemCallFilter}.
     *
     * @param log the absolute path of a file that receives a line for each refusal; or empty
     * @throws LinuxException if the host forbids a step
     */
    public Broker(String log) throws IOException {
        try (Arena local = Arena.ofConfined();
                Memfd program = ConfineLibrary.resource("broker", local)) {
            begin = library.function("queztl_begin", true, local);
            restrict = library.function("queztl_restrict", true, local);
            lookup = library.function("queztl_substitute", false, local);
            library.function("queztl_start", true, local)
                    .call(
                            "starting the broker",
                            program.descriptor(),
                            local.allocateFrom(log).address());
        }
    }

    /**
     * Tells the broker how to start its helper; to be called once, before {@link #confine}.
     *
     * @param turn a folder that a helper locks while it translates
     * @param environment as {@code NAME=VALUE}
     */
    public void describeHelper(Path turn, List<String> environment, List<String> command) {
        List<String> texts = new ArrayList<>(environment);
        texts.addFirst(turn.toString());
        texts.add("");
        texts.addAll(command);
        try (Arena local = Arena.ofConfined()) {
            pass("queztl_describe_helper", String.join("\0", texts), local);
        }
    }

    /**
     * Has the broker accept the connections that this thread waits for, and see their requests.
     *
     * @param signs a request needs a grant only if it contains one of these
     */
    public void acceptForThisThread(List<String> signs) {
        pass("queztl_accept_by_broker", String.join("\0", signs) + "\0", Arena.global());
    }

    private void pass(String name, String text, Arena arena) {
        MemorySegment bytes = arena.allocateFrom(text);
        library.function(name, true, arena).call(bytes.address(), bytes.byteSize());
    }

    /** Gives up a right to {@link AccessRules#PUBLISH} once. */
    public void renounce(Path target) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment rule =
                    local.allocateFrom(
                            ValueLayout.JAVA_BYTE,
                            new AccessRules().allow(AccessRules.PUBLISH, target).encode());
            // Without a broker there is no such right.
            library.function("queztl_renounce", true, local).once(rule.address(), rule.byteSize());
        }
    }

    /** Writes the input of a helper. */
    public interface Input {
        /** Writes all of it. */
        void writeTo(OutputStream out) throws IOException;
    }

    /** Starts a helper that translates pages of guest code, and may outlive this process. */
    public void translate(Input pages) throws IOException {
        try (Arena local = Arena.ofConfined();
                Memfd file = Memfd.create("queztl-pages", 0)) {
            try (OutputStream out =
                    new BufferedOutputStream(
                            new FileOutputStream(ConfineLibrary.path(file)), 1 << 16)) {
                pages.writeTo(out);
            }
            library.function("queztl_translate", true, local).call(file.descriptor());
        }
    }

    /**
     * Has a helper replace a VM's description. The broker ends that helper after a minute.
     *
     * @return the helper's answer; empty if there is none
     */
    public String describe(Path file, String text) throws IOException {
        try (Arena local = Arena.ofConfined();
                Memfd content = Memfd.create("queztl-description", 0)) {
            try (OutputStream out = new FileOutputStream(ConfineLibrary.path(content))) {
                out.write(text.getBytes(StandardCharsets.UTF_8));
            }
            long output =
                    library.function("queztl_describe", true, local)
                            .call(
                                    local.allocateFrom(file.toString()).address(),
                                    content.descriptor());
            try (DescriptorSocket socket = DescriptorSocket.of((int) output)) {
                return socket.receive() instanceof DescriptorSocket.Message answer
                        ? new String(answer.bytes(), StandardCharsets.UTF_8)
                        : "";
            }
        }
    }

    /** Returns the version of the kernel's Landlock; 0 if it has none, or is not for x86-64. */
    public static int landlockAbi() {
        if (!System.getProperty("os.arch", "").equals("amd64")) {
            return 0;
        }
        return (int)
                Math.max(
                        0,
                        LibcFunction.systemCall("landlock_create_ruleset", 444, 444)
                                .once(0, 0, VERSION));
    }

    /**
     * Confines all threads for good. The {@link SystemCallFilter} must be installed.
     *
     * @param abi the version of Landlock to use
     * @return how many threads stay free: before {@link #ALL_THREADS_ABI}, those that block signals
     * @throws LinuxException if the host forbids a step
     */
    public int confine(AccessRules rules, int abi) {
        boolean atOnce = abi >= ALL_THREADS_ABI;
        try (Arena local = Arena.ofConfined()) {
            MemorySegment bytes = local.allocateFrom(ValueLayout.JAVA_BYTE, rules.encode());
            begin.call("giving the broker its rules", bytes.address(), bytes.byteSize());
            LibcFunction.onRefusal(this);
            ArgumentFilter.installWithBroker(atOnce);
            return (int)
                    restrict.call("Landlock", bytes.address(), bytes.byteSize(), atOnce ? 1 : 0);
        }
    }

    /** Returns the function that asks the broker in place of one of the C library, or null. */
    @Nullable LibcFunction substitute(String name) {
        return substitutes.computeIfAbsent(name, this::find).orElse(null);
    }

    private Optional<LibcFunction> find(String name) {
        try (Arena local = Arena.ofConfined()) {
            long address = lookup.once(local.allocateFrom(name).address());
            return address == 0
                    ? Optional.empty()
                    : Optional.of(LibcFunction.at(name, address, true));
        }
    }
}
