package io.queztl.vmm.builder;

import io.queztl.devices.legacy.OutputBuffer;
import io.queztl.devices.virtio.console.ConsolePort;
import io.queztl.devices.virtio.console.QemuAgent;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Those optional devices of a VM that its owner works with while it runs. */
public final class Peripherals {
    private final List<OutputBuffer> outputs = new ArrayList<>();
    private @Nullable ConsolePort console;
    private volatile Runnable pause = () -> {};
    private volatile Runnable paused = () -> {};
    private volatile Consumer<String> refused = line -> {};
    private final DiskWatch disks = new DiskWatch();
    private @Nullable ConsolePort agent;

    private @Nullable QemuAgent qemuAgent;
    private @Nullable Display display;

    Peripherals() {}

    /** What happens when the host fails the VM's disks. */
    public DiskWatch disks() {
        return disks;
    }

    /** What prints, and is to be flushed at the end. */
    List<OutputBuffer> outputs() {
        return outputs;
    }

    /** Sets what pauses the VM. */
    void onPause(Runnable task) {
        pause = task;
    }

    /** Sets what runs once a device has paused the VM, on a thread of its own. */
    public void onPaused(Runnable task) {
        paused = task;
    }

    /**
     * Pauses the VM on a separate thread, because the pause may have to wait for the calling
     * thread.
     */
    void pause() {
        Thread.ofPlatform()
                .daemon()
                .name("queztl-pause")
                .start(() -> {
                    pause.run();
                    paused.run();
                });
    }

    /**
     * Sets the listener for what the guest was refused: places on the network, locks, interrupts.
     */
    public void onRefused(Consumer<String> listener) {
        refused = listener;
    }

    void refused(String line) {
        refused.accept(line);
    }

    void console(ConsolePort port) {
        console = port;
    }

    void agent(ConsolePort port) {
        agent = port;
    }

    void qemuAgent(QemuAgent end) {
        qemuAgent = end;
    }

    /** The host's end of qemu-guest-agent, or null if the VM has no port for it. */
    public @Nullable QemuAgent qemuAgent() {
        return qemuAgent;
    }

    void display(Display devices) {
        display = devices;
    }

    /** The screen with its input devices, or null if the VM has none. */
    public @Nullable Display display() {
        return display;
    }

    /** The port of the guest's agent, or null if the VM has none. */
    public @Nullable ConsolePort agent() {
        return agent;
    }

    /** The VirtIO terminal, or null if the VM has none. */
    public @Nullable ConsolePort console() {
        return console;
    }
}
