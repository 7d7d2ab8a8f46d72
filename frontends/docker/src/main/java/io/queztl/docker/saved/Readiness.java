package io.queztl.docker.saved;

import io.queztl.api.control.Operation;
import io.queztl.api.request.GuestOutput;
import io.queztl.api.spec.Guest;
import io.queztl.base.CommandException;
import io.queztl.base.process.ShellText;
import io.queztl.devices.net.user.BlockedAccess;
import io.queztl.linux.Log;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.Health;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.OutputReader;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Watches a twin until it is ready and has settled. Unless the label asks for it, it never connects
 * to the twin's ports, so the server has seen no client. Saving too early only costs time, since
 * each copy does the rest.
 */
final class Readiness implements AutoCloseable {
    /** Prints the vCPUs, the time and the idle time before and after a pause, and the sockets. */
    private static final String PROBE =
            """
            PATH=/dev/.queztl/bin
            cpus=$(grep -c '^cpu[0-9]' /proc/stat)
            read -r before </proc/uptime; sleep 0.5; read -r after </proc/uptime
            echo "$cpus $before $after"
            cat /proc/net/tcp /proc/net/tcp6 /proc/net/udp /proc/net/udp6
            """;

    private static final Pattern TIMES =
            Pattern.compile("(\\d{1,4})" + " (\\d{1,9}\\.\\d\\d)".repeat(4));

    /** Local address, local port and state, as in proc_net(5). */
    private static final Pattern SOCKET =
            Pattern.compile(
                    "(?m)^ {0,9}\\d{1,9}: (\\w{8,32}):(\\p{XDigit}{4}) \\S{1,40} (\\w\\w) ");

    private static final String LISTEN = "0A";
    private static final String TIME_WAIT = "06";
    private static final String LOOPBACK = "(0{16}FFFF0000)?.{6}7F|0{24}01000000";

    /** 10.0.2.15, the address of a guest that is in no network. */
    private static final String TWIN_ADDRESS = "0F02000A";

    private static final long MAX_LOG = 16 << 20;

    /** In CPUs. */
    private static final double IDLE_LOAD = 0.25;

    // In probes, of which there are about two a second.
    private static final int SETTLED = 2;
    private static final int NEVER_SETTLES = 40;
    private static final int STALLED = 24;
    private static final int HOPELESS = 120;

    private final TwinPlan plan;
    private final LocalNode node;
    private final StoredVm vm;
    private final OutputReader log;
    private final ByteArrayOutputStream printed = new ByteArrayOutputStream();

    Readiness(TwinPlan plan, LocalNode node, StoredVm vm) throws IOException {
        this.plan = plan;
        this.node = node;
        this.vm = vm;
        log = new OutputReader(vm);
    }

    /** Returns when the twin is to be saved. */
    void await(Runnable stalled) throws UnsuitableException, IOException, InterruptedException {
        int ready = 0;
        int idle = 0;
        while (true) {
            String report = probe();
            requireSelfContained();
            boolean silent = !readLog();
            List<MatchResult> sockets = SOCKET.matcher(report).results().toList();
            idle = isIdle(report) ? idle + 1 : 0;
            ready = isReady(sockets) && (ready > 0 || servesPage()) ? ready + 1 : 0;
            if (ready >= NEVER_SETTLES
                    || ready >= SETTLED && idle >= (silent ? SETTLED : 3 * SETTLED)) {
                requireMovable(sockets);
                return;
            }
            if (ready == 0 && idle >= HOPELESS) {
                throw new UnsuitableException("it was idle for a minute without becoming ready");
            }
            if (ready == 0 && idle >= STALLED) {
                stalled.run();
            }
        }
    }

    private String probe() throws UnsuitableException, IOException, InterruptedException {
        GuestOutput out = new GuestOutput();
        try {
            node.exec(
                    vm.id(),
                    Operation.Exec.script(PROBE),
                    null,
                    out,
                    OutputStream.nullOutputStream());
        } catch (IOException | CommandException e) {
            Log.debug(Readiness.class, "a probe of a twin", e);
        }
        Thread.sleep(50);
        if (!vm.running()) {
            requireSelfContained();
            if (vm.run() instanceof VmRun run && run.commanded()) {
                throw new UnsuitableException(
                        "its command exited with status %d before it was ready"
                                .formatted(run.status()));
            }
            throw new IOException("its twin was stopped");
        }
        return out.toString(StandardCharsets.ISO_8859_1);
    }

    /** Returns whether the command has printed more. */
    private boolean readLog() throws IOException {
        int before = printed.size();
        while (printed.size() < MAX_LOG && log.next() instanceof OutputLog.Frame frame) {
            printed.writeBytes(frame.data());
        }
        return printed.size() > before;
    }

    private static boolean isIdle(String report) {
        Matcher m = TIMES.matcher(report);
        if (!m.lookingAt()) {
            return false;
        }
        double elapsed = Double.parseDouble(m.group(4)) - Double.parseDouble(m.group(2));
        double idle = Double.parseDouble(m.group(5)) - Double.parseDouble(m.group(3));
        return Integer.parseInt(m.group(1)) - idle / elapsed < IDLE_LOAD;
    }

    private boolean isReady(List<MatchResult> sockets) {
        if (!plan.label().text().isEmpty()) {
            return printed.toString(StandardCharsets.UTF_8).contains(plan.label().text());
        }
        if (plan.label().port() == 0 && plan.health() != null) {
            return vm.health() instanceof Health health && health.status() == Health.Status.HEALTHY;
        }
        // Entrypoints set a database up through a temporary server on the loopback interface.
        return sockets.stream()
                .anyMatch(socket ->
                        socket.group(3).equals(LISTEN)
                                && !socket.group(1).matches(LOOPBACK)
                                && (plan.ports().isEmpty() || plan.ports().contains(port(socket))));
    }

    /** The request also makes the server load the code for it, which then no copy has to do. */
    private boolean servesPage() throws IOException {
        if (plan.label().path().isEmpty()) {
            return true;
        }
        String page =
                ShellText.quoted("http://127.0.0.1:" + plan.label().port() + plan.label().path());
        OutputStream nothing = OutputStream.nullOutputStream();
        return node.exec(
                        vm.id(),
                        Operation.Exec.script(
                                "/dev/.queztl/busybox wget -q -Y off -O /dev/null " + page),
                        null,
                        nothing,
                        nothing)
                == 0;
    }

    private static int port(MatchResult socket) {
        return Integer.parseInt(socket.group(2), 16);
    }

    private void requireMovable(List<MatchResult> sockets) throws UnsuitableException {
        for (MatchResult socket : sockets) {
            if (plan.readdressed()
                    && socket.group(1).endsWith(TWIN_ADDRESS)
                    && !socket.group(3).equals(TIME_WAIT)) {
                throw new UnsuitableException(
                        "it binds port %d to its own address, which differs in each copy"
                                .formatted(port(socket)));
            }
        }
    }

    /** Refuses a twin that has tried to use the network, where the container may get an answer. */
    void requireSelfContained() throws UnsuitableException, IOException {
        if (Files.size(vm.log()) > MAX_LOG) {
            throw new UnsuitableException("its log exceeds 16 MiB before it is ready");
        }
        String itself = ((Guest.Image) plan.spec().guest()).hostName() + ".";
        for (String place :
                BlockedAccess.readAll(Files.readString(vm.log(), StandardCharsets.ISO_8859_1))) {
            if (!(place + ".").startsWith(itself) && !place.endsWith(".arpa")) {
                throw new UnsuitableException("it contacts %s before it is ready".formatted(place));
            }
        }
    }

    @Override
    public void close() throws IOException {
        log.close();
    }
}
