package io.queztl.daemon;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.QueztlProgram;
import io.queztl.node.Launcher;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.StoredVm;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Consumer;

/** Starts processes with VMs: they are not this one's, and outlive it. */
final class Starter {
    private static final String PREFIX = "queztl: ";

    private Starter() {}

    /**
     * Starts a VM that does not run; returns when its guest begins.
     *
     * @param progress told how far it is, a line each
     * @throws CommandException if it does not start, with what its process has said
     */
    static void start(StoredVm vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        Lines errors = new Lines(progress);
        int status =
                Launcher.start(
                        new HostIo(
                                InputStream.nullInputStream(),
                                OutputStream.nullOutputStream(),
                                new PrintStream(errors, true, StandardCharsets.UTF_8),
                                null),
                        vm);
        if (status != ExitStatus.OK) {
            throw new CommandException(ErrorCode.ofExitStatus(status), errors.sentence(vm.title()));
        }
    }

    /**
     * Has another process do a command.
     *
     * @return what it has printed
     * @throws CommandException if it ends with another status than 0
     */
    static String run(List<String> arguments) throws IOException, InterruptedException {
        List<String> command = QueztlProgram.command();
        command.addAll(arguments);
        return QueztlProgram.run(command);
    }

    /**
     * What a process says: the last sentence of Queztl's own is why it has ended. One that ends
     * with a colon has the next lines, of which the first one says what it is.
     */
    private static final class Lines extends OutputStream {
        private static final int LONGEST = 4096;

        private final Consumer<String> each;
        private final ByteArrayOutputStream line = new ByteArrayOutputStream();
        private String last = "";

        Lines(Consumer<String> each) {
            this.each = each;
        }

        @Override
        public void write(int b) {
            if (b != '\n' && b != '\r') {
                if (line.size() < LONGEST) {
                    line.write(b);
                }
                return;
            }
            String text = line.toString(StandardCharsets.UTF_8);
            line.reset();
            if (!text.isBlank()) {
                each.accept(text);
                if (text.startsWith(PREFIX)) {
                    last = text.substring(PREFIX.length());
                } else if (last.endsWith(":")) {
                    last += " " + text.strip() + ".";
                }
            }
        }

        @Override
        public void write(byte[] bytes, int start, int length) {
            for (int i = start; i < start + length; i++) {
                write(bytes[i]);
            }
        }

        String sentence(String what) {
            write('\n');
            return last.isEmpty()
                    ? "'%s' has not started, and does not say why.".formatted(what)
                    : last;
        }
    }
}
