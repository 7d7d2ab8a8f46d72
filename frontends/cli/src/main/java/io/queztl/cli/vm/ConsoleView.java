package io.queztl.cli.vm;

import io.queztl.api.Node;
import io.queztl.api.StreamRequest;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.process.EscapeFilter;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.ShutdownHook;
import io.queztl.base.process.WindowSignal;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicBoolean;

/** Connects this process's terminal to the console of a background VM. */
final class ConsoleView {
    /** Earlier output that is shown first: a screen or two. */
    private static final int SHOWN_BYTES = 8192;

    private static final int READ_BYTES = 1024;

    private ConsoleView() {}

    /** Shows the console until the VM ends or the user disconnects. */
    static void show(Node node, String vm, HostIo io) throws IOException {
        Terminal terminal = io.terminal();
        try (VmStream console = node.open(vm, new StreamRequest.Console(SHOWN_BYTES))) {
            AtomicBoolean left = new AtomicBoolean();
            if (terminal != null) {
                WindowSignal.onChange(() -> resize(console, terminal));
            }
            Terminal.RawMode raw = terminal == null ? null : terminal.raw(false);
            Runnable restore =
                    () -> {
                        if (raw != null) {
                            raw.close();
                        }
                    };
            try (ShutdownHook _ = ShutdownHook.add("queztl-terminal", restore)) {
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-stdin")
                        .start(() -> forwardInput(console, io, left));
                console.copyTo(io.out(), io.err(), () -> !left.get());
            } finally {
                restore.run();
            }
            io.err()
                    .println(
                            left.get()
                                    ? "queztl: disconnected by Ctrl-A x; VM '%s' keeps running."
                                            .formatted(vm)
                                    : "queztl: VM '%s' has ended.".formatted(vm));
        }
    }

    private static void resize(VmStream console, Terminal terminal) {
        Terminal.Size size = terminal.size();
        try {
            console.resize(size.rows(), size.columns());
        } catch (IOException | CommandException e) {
            Log.debug(ConsoleView.class, "the resize of a console", e);
        }
    }

    private static void forwardInput(VmStream console, HostIo io, AtomicBoolean left) {
        EscapeFilter filter = new EscapeFilter();
        byte[] buffer = new byte[READ_BYTES];
        try {
            int length;
            while ((length = io.in().read(buffer)) >= 0) {
                int passed = io.terminal() == null ? length : filter.filter(buffer, length);
                if (passed > 0) {
                    console.write(ExecFrames.INPUT, buffer, passed);
                }
                if (filter.quit()) {
                    left.set(true);
                    return;
                }
            }
        } catch (CommandException e) {
            io.err().print("\r\nqueztl: " + e.getMessage() + "\r\n");
        } catch (IOException e) {
            // Treated as the end of the input.
        }
    }
}
