package io.queztl.e2e.shares;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.docker.DockerFixture;
import io.queztl.e2e.shares.CooperationSteps.Call;
import io.queztl.e2e.shares.CooperationSteps.Step;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Three processes of {@code file-operations} in a shared folder, and their oracles in a local one.
 * Process 0 runs on the host, and the others in containers.
 */
final class Workers implements AutoCloseable {
    static final int COUNT = 3;

    /** How a container ends. */
    enum End {
        EXIT,
        STOP,
        KILL,
        REMOVE
    }

    private static final int REMEMBERED = 40;

    private final DockerFixture docker;
    private final Path program;
    private final String mount;
    private final Path local;
    private final Process[] shared = new Process[COUNT];
    private final Process[] oracles = new Process[COUNT];
    private final boolean[] exists = new boolean[COUNT];
    private final List<Process> started = new ArrayList<>();
    private final Deque<String> history = new ArrayDeque<>();
    private final ExecutorService reader = Executors.newSingleThreadExecutor();

    /**
     * @param mount the folder or volume that the containers get
     */
    Workers(DockerFixture docker, Path program, String mount, Path local) {
        this.docker = docker;
        this.program = program;
        this.mount = mount;
        this.local = local;
    }

    static String name(int who) {
        return "files-" + who;
    }

    /** Starts all, the host's process in its view of the mount. */
    void startAll(Path folder) throws IOException {
        shared[0] = onHost(folder);
        oracles[0] = onHost(local);
        for (int who = 1; who < COUNT; who++) {
            start(who);
        }
    }

    private Process onHost(Path folder) throws IOException {
        return start(new ProcessBuilder(program.toString()).directory(folder.toFile()));
    }

    private Process start(ProcessBuilder builder) throws IOException {
        Process process = builder.redirectErrorStream(true).start();
        started.add(process);
        return process;
    }

    /** Starts a container again, or a new one if it was removed. */
    void start(int who) throws IOException {
        note("start " + name(who));
        String run = "run -i --name %s -v %s:/tools:ro -v %s:/data -w /data %s /tools/%s";
        String line =
                exists[who]
                        ? "start -ai " + name(who)
                        : run.formatted(
                                name(who),
                                program.getParent(),
                                mount,
                                docker.image,
                                program.getFileName());
        shared[who] = start(docker.builder(line.split(" ", -1)));
        exists[who] = true;
        oracles[who] = onHost(local);
    }

    /**
     * Ends a container, whose process saves nothing first, and returns when Docker's client has.
     */
    void end(int who, End how) throws Exception {
        note(how + " " + name(who));
        switch (how) {
            case EXIT -> {
                shared[who].outputWriter().append("exit - -\n").flush();
                assertThat(shared[who].waitFor(5, TimeUnit.MINUTES)).as(this::history).isTrue();
            }
            case STOP -> docker.done("stop", name(who));
            case KILL -> docker.done("kill", name(who));
            case REMOVE -> docker.done("rm", "-f", name(who));
        }
        exists[who] = how != End.REMOVE;
        oracles[who].destroyForcibly().waitFor();
    }

    void pause(int who) throws Exception {
        note("pause " + name(who));
        docker.done("pause", name(who));
    }

    /** Sends a line to a paused container, resumes it, and compares its answer. */
    void resume(int who, String line) throws Exception {
        Step step = new Step(List.of(new Call(who, line)));
        note(who + ": " + line + ", and then unpause");
        send(step, shared);
        docker.done("unpause", name(who));
        assertThat(receive(step, shared)).as(this::history).isEqualTo(answers(step, oracles));
    }

    /** Runs a line in one process and in its oracle, which must give the same answer. */
    void compare(int who, String line) throws Exception {
        compare(new Step(List.of(new Call(who, line))));
    }

    void compare(Step step) throws Exception {
        step.calls().forEach(call -> note(call.who() + ": " + call.line()));
        assertThat(answers(step, shared)).as(this::history).isEqualTo(answers(step, oracles));
    }

    /** Runs a line in two new processes on the host, which must give the same answer. */
    void compare(String line, Path folder, Path expected) throws Exception {
        note(line + " in " + folder);
        Process[] both = {onHost(folder), onHost(expected)};
        List<String> answers =
                answers(new Step(List.of(new Call(0, line), new Call(1, line))), both);
        both[0].destroyForcibly();
        both[1].destroyForcibly();
        assertThat(answers.getFirst()).as(this::history).isEqualTo(answers.getLast());
    }

    private List<String> answers(Step step, Process[] processes) throws Exception {
        send(step, processes);
        return receive(step, processes);
    }

    private static void send(Step step, Process[] processes) throws IOException {
        for (Call call : step.calls()) {
            processes[call.who()].outputWriter().append(call.line()).append('\n').flush();
        }
    }

    private List<String> receive(Step step, Process[] processes) throws Exception {
        List<String> answers = new ArrayList<>();
        for (Call call : step.calls()) {
            Process process = processes[call.who()];
            try {
                answers.add(
                        reader.submit(() -> String.valueOf(process.inputReader().readLine()))
                                .get(5, TimeUnit.MINUTES));
            } catch (TimeoutException e) {
                throw new AssertionError("no answer to " + history(), e);
            }
        }
        return answers;
    }

    /** Adds to the steps that a failure shows. */
    void note(String step) {
        history.add(step);
        if (history.size() > REMEMBERED) {
            history.removeFirst();
        }
    }

    private String history() {
        return "the last of these steps:\n" + String.join("\n", history) + "\n";
    }

    @Override
    public void close() {
        try {
            docker.docker("", "rm", "-f", name(1), name(2));
        } catch (Exception e) {
            throw new AssertionError(e);
        } finally {
            started.forEach(process -> process.destroyForcibly().onExit().join());
            reader.shutdownNow();
        }
    }
}
