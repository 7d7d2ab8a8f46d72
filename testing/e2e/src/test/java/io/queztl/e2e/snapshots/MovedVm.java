package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.emulator.ExecutionMode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.jspecify.annotations.Nullable;

/** A VM that goes from process to process by its snapshots, and what it prints on the way. */
final class MovedVm {
    private static final int PATIENCE_SECONDS = 600;

    private final String name;
    private final OwnFolders own;
    private final MomentsWork work;
    private final boolean alone;
    private final RuntimeFolder sockets;
    private @Nullable Process process;
    private Path printed = Path.of("");
    private String doing = "";
    private String snapshot = "";
    private int generation;

    /**
     * @param work judges what it prints
     * @param alone whether nothing else prints there
     */
    MovedVm(String name, OwnFolders own, MomentsWork work, boolean alone) {
        this.alone = alone;
        this.name = name;
        this.own = own;
        this.work = work;
        sockets = RuntimeFolder.of(new Home(Map.of("XDG_RUNTIME_DIR", own.folder().toString())));
    }

    /** Starts the first process. */
    void start(ExecutionMode mode, String... arguments) throws Exception {
        begin(mode, arguments);
    }

    /** Goes on from where it was saved last, in a new process; returns when that can be asked. */
    void restore(ExecutionMode mode) throws Exception {
        begin(mode, "restore", snapshot);
        awaitAnswer();
    }

    /** A wait that suits a busy host, and fails when the process ends. */
    ConditionFactory patience(String what) {
        return Awaitility.await(doing + ": " + what)
                .atMost(Duration.ofSeconds(PATIENCE_SECONDS))
                .failFast(doing + " has ended", () -> !process().isAlive());
    }

    private void awaitAnswer() {
        patience("an answer")
                .ignoreExceptionsInstanceOf(CommandException.class)
                .until(() -> ask(new Operation.Statistics()), Objects::nonNull);
    }

    /** Goes on from a snapshot that another one like this has made. */
    void restore(ExecutionMode mode, String from) throws Exception {
        snapshot = from;
        generation = Integer.parseInt(from.substring(name.length()));
        restore(mode);
    }

    private void begin(ExecutionMode mode, String... arguments) throws IOException {
        generation++;
        doing = "%s, process %d, %s".formatted(name, generation, mode);
        printed = own.folder().resolve("%s.%d.out".formatted(name, generation));
        List<String> line = Queztl.command(mode, arguments);
        // Behind the command, before what the guest's shell gets.
        line.add(line.indexOf(arguments[0]) + 1, "--name=" + name);
        ProcessBuilder builder = own.builder();
        builder.command(line).redirectErrorStream(true).redirectOutput(printed.toFile());
        process = builder.start();
    }

    private Process process() {
        if (process == null) {
            throw new IllegalStateException(name + " has not been started");
        }
        return process;
    }

    private ControlClient connect() {
        return patience("the control socket")
                .ignoreExceptionsInstanceOf(CommandException.class)
                .until(() -> ControlClient.connect(sockets, name), Objects::nonNull);
    }

    <R extends Record> R ask(Operation<R> operation) {
        try (ControlClient client = connect()) {
            return Operations.ask(client, operation);
        }
    }

    /** Saves it while it runs. The snapshot before is deleted. */
    String save() throws Exception {
        Operation.Taken taken = ask(new Operation.Snapshot(name + generation, false));
        System.out.printf("%s: stood for %d µs%n", doing, taken.stoodMicros());
        if (!snapshot.isEmpty()) {
            own.remove(snapshot);
        }
        snapshot = taken.name();
        return snapshot;
    }

    private String text() {
        try {
            return Files.readString(printed, StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            return e.toString();
        }
    }

    /** Waits for a line that begins so, from this process. */
    void await(String beginning) {
        patience("'" + beginning + "'")
                .until(() -> text().lines().anyMatch(line -> line.startsWith(beginning)));
        checkPrinted();
    }

    /** Ends the process as nothing else could, and checks what it has printed. */
    void kill() throws InterruptedException {
        if (process != null) {
            process.destroyForcibly().waitFor();
            process = null;
            checkPrinted();
        }
    }

    /** Waits for the end; its status. */
    int end() throws InterruptedException {
        assertThat(process().waitFor(PATIENCE_SECONDS, TimeUnit.SECONDS)).as(doing).isTrue();
        int status = process().exitValue();
        process = null;
        checkPrinted();
        return status;
    }

    private void checkPrinted() {
        String text = text();
        try {
            // Of the last line there may be only a part.
            text.substring(0, text.lastIndexOf('\n') + 1)
                    .lines()
                    .forEach(line -> {
                        if (alone ? !line.equals(MomentsWork.UNMOUNTED) : MomentsWork.is(line)) {
                            work.check(line);
                        }
                    });
        } catch (AssertionError e) {
            throw new AssertionError(doing + ": " + e.getMessage(), e);
        }
    }
}
