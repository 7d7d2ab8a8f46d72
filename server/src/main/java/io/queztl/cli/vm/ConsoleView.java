package io.queztl.cli.vm;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.EscapeFilter;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.ShutdownHook;
import io.queztl.base.process.WindowSignal;
import io.queztl.linux.Terminal;
import io.queztl.node.Vms;
import io.queztl.store.vm.LogReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicBoolean;

/** The terminal of a VM in the background, seen from another process: its log, and its input. */
public final class ConsoleView {
    /** As much as a screen or two, for who comes later. */
    private static final int SHOWN_BYTES = 8192;

    private static final int POLL_MILLIS = 20;
    private static final int READ_BYTES = 1024;

    private ConsoleView() {}

    /**
     * Shows it until the VM ends or the user leaves.
     *
     * @param vm its name or id
     */
    public static void show(String vm, HostIo io) throws IOException, InterruptedException {
        Terminal terminal = io.terminal();
        try (LogReader log = LogReader.of(vm, Home.current());
                ControlClient client = Vms.of(Home.current()).connect(vm)) {
            if (log == null) {
                throw new CommandException(
                        ErrorCode.NOT_FOUND,
                        "the VM '%s' has its console where it was started.".formatted(vm));
            }
            log.tailBytes(SHOWN_BYTES);
            AtomicBoolean left = new AtomicBoolean();
            if (terminal != null) {
                WindowSignal.onChange(() -> resize(client, terminal));
            }
            Terminal.RawMode raw = terminal == null ? null : terminal.raw(false);
            Runnable back =
                    () -> {
                        if (raw != null) {
                            raw.close();
                        }
                    };
            try (ShutdownHook _ = ShutdownHook.add("queztl-terminal", back)) {
                Thread.ofPlatform()
                        .daemon()
                        .name("queztl-stdin")
                        .start(() -> type(client, io, left));
                boolean _ = log.follow(io.out(), POLL_MILLIS, () -> !left.get());
            } finally {
                back.run();
            }
            io.err()
                    .println(
                            left.get()
                                    ? "queztl: left by Ctrl-A x; the VM '%s' runs on.".formatted(vm)
                                    : "queztl: the VM '%s' has ended.".formatted(vm));
        }
    }

    private static void resize(ControlClient client, Terminal terminal) {
        Terminal.Size size = terminal.size();
        synchronized (client) {
            Operations.ask(client, new Operation.Resize(size.rows(), size.columns()));
        }
    }

    private static void type(ControlClient client, HostIo io, AtomicBoolean left) {
        EscapeFilter filter = new EscapeFilter();
        byte[] buffer = new byte[READ_BYTES];
        try {
            int length;
            while ((length = io.in().read(buffer)) >= 0) {
                int kept = io.terminal() == null ? length : filter.filter(buffer, length);
                if (kept > 0) {
                    String text = new String(buffer, 0, kept, StandardCharsets.ISO_8859_1);
                    synchronized (client) {
                        Operations.ask(client, new Operation.Input(text));
                    }
                }
                if (filter.quit()) {
                    left.set(true);
                    return;
                }
            }
        } catch (CommandException e) {
            io.err().print("\r\nqueztl: " + e.getMessage() + "\r\n");
        } catch (IOException e) {
            // As good as the end of what is typed.
        }
    }
}
