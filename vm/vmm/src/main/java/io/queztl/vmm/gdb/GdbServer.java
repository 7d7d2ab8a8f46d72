package io.queztl.vmm.gdb;

import io.queztl.linux.Log;
import io.queztl.linux.TcpTable;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Vcpu;
import io.queztl.machine.cpu.Watchpoint;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.GuestMemoryException;
import io.queztl.vmm.vcpu.VcpuThread;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A remote debugging stub: GDB's remote serial protocol over TCP on the loopback interface (GDB
 * manual, appendix E). vCPU n is thread n + 1. All vCPUs stop and go together, and the guest's time
 * with them; a debugger that attaches stops them, and one that leaves lets them go, unless the VM
 * was paused before.
 *
 * <p>One thread accepts one debugger at a time and answers its packets; vCPU threads only report
 * that they stopped ({@link #stopped}). If several stop at once, the debugger learns of one each
 * time that it continues.
 */
public final class GdbServer implements AutoCloseable {
    /** The machine around the vCPUs. */
    public interface Machine {
        /** Pauses the VM for the debugger; returns once all vCPUs are paused. */
        void stand();

        /**
         * Resumes these vCPUs.
         *
         * @param asked true if the debugger requested it, which also ends a pause by the user;
         *     false if the debugger only disconnected
         */
        void goOn(List<VcpuThread> vcpus, boolean asked);

        /** Ends the VM. */
        void end();
    }

    private record Stop(int vcpu, @Nullable Watchpoint touched) {}

    private static final int MOST_WATCHED_BYTES = 4096;
    private static final int PACKET_LIMIT = 0x4000;
    private static final int SIGINT = 2;
    private static final int SIGTRAP = 5;

    private final ServerSocket server;
    private final List<VcpuThread> vcpus;
    private final GuestMemory memory;
    private final Machine machine;
    private final Thread thread;
    private final Set<Long> breakpoints = new TreeSet<>();
    private final Set<Watchpoint> watchpoints = new LinkedHashSet<>();

    private volatile @Nullable Connection connection;
    private int current;

    /**
     * Listens; the vCPUs are not touched before a debugger attaches.
     *
     * @param port TCP port on 127.0.0.1; 0 lets the host choose
     * @throws IOException if the port cannot be had
     */
    public GdbServer(int port, List<VcpuThread> vcpus, GuestMemory memory, Machine machine)
            throws IOException {
        this.machine = machine;
        this.server = new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
        this.vcpus = vcpus;
        this.memory = memory;
        this.thread = Thread.ofPlatform().daemon().name("queztl-gdb").start(this::accept);
    }

    /** The port it listens on. */
    public int port() {
        return server.getLocalPort();
    }

    /**
     * A vCPU hit a breakpoint, finished a step or touched what is watched, and is paused. Called on
     * its thread.
     */
    public void stopped(int vcpu, @Nullable Watchpoint touched) {
        Connection c = connection;
        if (c != null) {
            c.stopped(vcpu, touched);
        }
    }

    @Override
    public void close() {
        try {
            server.close();
            Connection c = connection;
            if (c != null) {
                c.socket.close();
            }
        } catch (IOException e) {
            // The only goal was to close it.
        }
        thread.interrupt();
    }

    private void accept() {
        while (!server.isClosed()) {
            try (Socket socket = server.accept()) {
                if (TcpTable.isFromOwnUser(socket)) {
                    serve(socket);
                } else {
                    Log.debugf(GdbServer.class, "a debugger of another user is refused");
                }
            } catch (IOException e) {
                // The debugger went away; the next one may come.
            }
        }
    }

    private void serve(Socket socket) throws IOException {
        try {
            socket.setTcpNoDelay(true);
            Connection c = new Connection(socket);
            connection = c;
            machine.stand();
            c.serve();
        } finally {
            if (connection instanceof Connection c) {
                c.leave();
            }
            connection = null;
            breakpoints.clear();
            watchpoints.clear();
            setBreakpoints();
            machine.goOn(vcpus, false);
        }
    }

    private static <T> T await(Future<T> future) {
        try {
            return future.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        } catch (ExecutionException e) {
            throw new IllegalStateException(e.getCause());
        }
    }

    private <T> T on(int vcpu, Function<Vcpu, T> action) {
        return await(vcpus.get(vcpu).call(action));
    }

    private void setBreakpoints() {
        long[] addresses = breakpoints.stream().mapToLong(Long::longValue).toArray();
        List<Watchpoint> watched = List.copyOf(watchpoints);
        for (VcpuThread v : vcpus) {
            try {
                Object ignored =
                        await(
                                v.call(cpu -> {
                                    cpu.breakpoints(addresses);
                                    cpu.watchpoints(watched);
                                    cpu.singleStep(false);
                                    return true;
                                }));
            } catch (CancellationException e) {
                // That vCPU has ended.
            }
        }
    }

    /** One debugger. */
    private final class Connection {
        final Socket socket;
        private final InputStream in;
        private final OutputStream out;
        private final Queue<Stop> unreported = new ConcurrentLinkedQueue<>();
        private boolean acknowledge = true;

        /** The vCPUs whose next stop the debugger waits for; guarded by this. */
        private List<VcpuThread> running = List.of();

        Connection(Socket socket) throws IOException {
            this.socket = socket;
            this.in = new BufferedInputStream(socket.getInputStream());
            this.out = socket.getOutputStream();
        }

        void serve() throws IOException {
            int b;
            while ((b = in.read()) >= 0) {
                if (b == 3) {
                    interrupt();
                } else if (b == '$') {
                    String packet = packet();
                    if (packet != null && !handle(packet)) {
                        return;
                    }
                }
            }
        }

        /** Reads to the end of a packet; null if its checksum was wrong. */
        private @Nullable String packet() throws IOException {
            StringBuilder text = new StringBuilder();
            int sum = 0;
            int b;
            while ((b = in.read()) != '#') {
                if (b < 0 || text.length() > PACKET_LIMIT) {
                    throw new IOException("unterminated packet");
                }
                sum += b;
                text.append((char) b);
            }
            int high = Character.digit(in.read(), 16);
            int low = Character.digit(in.read(), 16);
            boolean good = (sum & 0xff) == (high << 4 | low);
            if (acknowledge) {
                out.write(good ? '+' : '-');
                out.flush();
            }
            return good ? text.toString() : null;
        }

        private synchronized void reply(String text) throws IOException {
            int sum = 0;
            for (int k = 0; k < text.length(); k++) {
                sum += text.charAt(k);
            }
            out.write("$%s#%02x".formatted(text, sum & 0xff).getBytes(StandardCharsets.ISO_8859_1));
            out.flush();
        }

        private synchronized void interrupt() throws IOException {
            if (!running.isEmpty()) {
                running = List.of();
                machine.stand();
                reply(stopReply(SIGINT, null));
            }
        }

        /** On the vCPU's thread: others must not be waited for here. */
        void stopped(int vcpu, @Nullable Watchpoint touched) {
            unreported.add(new Stop(vcpu, touched));
            Thread.startVirtualThread(this::reportStop);
        }

        /**
         * Reports the oldest stop of a vCPU that the debugger waits for; false if there is none.
         */
        private synchronized boolean reportStop() {
            for (Stop stop : unreported) {
                if (running.contains(vcpus.get(stop.vcpu))) {
                    unreported.remove(stop);
                    running = List.of();
                    machine.stand();
                    current = stop.vcpu;
                    try {
                        reply(stopReply(SIGTRAP, stop.touched));
                    } catch (IOException e) {
                        // The debugger went away; its thread notices too.
                    }
                    return true;
                }
            }
            return false;
        }

        /** Whether the breakpoint or watchpoint of a stop is still set. */
        private boolean isWanted(Stop stop) {
            return stop.touched == null
                    ? breakpoints.contains(on(stop.vcpu, Vcpu::state).rip())
                    : watchpoints.contains(stop.touched);
        }

        /** After this no report pauses the VM, which nobody would resume. */
        private synchronized void leave() {
            running = List.of();
        }

        private String stopReply(int signal, @Nullable Watchpoint touched) {
            String reason = "";
            if (touched != null) {
                String kind = touched.reads() ? touched.writes() ? "awatch" : "rwatch" : "watch";
                reason = "%s:%x;".formatted(kind, touched.address());
            }
            return "T%02x%sthread:%x;".formatted(signal, reason, current + 1);
        }

        /** Answers a packet; false ends the connection. */
        private boolean handle(String p) throws IOException {
            try {
                return answer(p);
            } catch (RuntimeException e) {
                // Whatever a packet asks for, it must not end the stub.
                reply("E01");
                return true;
            }
        }

        private boolean answer(String p) throws IOException {
            switch (p.charAt(0)) {
                case '?' -> reply(stopReply(SIGTRAP, null));
                case 'g' -> reply(allRegisters());
                case 'G' -> writeAll(p.substring(1));
                case 'p' -> {
                    int n = Integer.parseInt(p.substring(1), 16);
                    reply(n < GdbRegisters.COUNT ? hex(register(n)) : "E01");
                }
                case 'P' -> {
                    int equals = p.indexOf('=');
                    int n = Integer.parseInt(p.substring(1, equals), 16);
                    byte[] value = HexFormat.of().parseHex(p.substring(equals + 1));
                    writeRegister(n, value);
                    reply(n < GdbRegisters.SYSTEM ? "OK" : "E01");
                }
                case 'm' -> readMemory(p.substring(1));
                case 'M' -> writeMemory(p.substring(1));
                case 'c' -> go(false);
                case 's' -> go(true);
                case 'Z', 'z' -> breakpoint(p);
                case 'H' -> {
                    long id = Long.parseLong(p.substring(2), 16);
                    if (id > 0 && id <= vcpus.size()) {
                        current = (int) id - 1;
                    }
                    reply("OK");
                }
                case 'T' -> {
                    long id = Long.parseLong(p.substring(1), 16);
                    reply(id > 0 && id <= vcpus.size() ? "OK" : "E01");
                }
                case 'D' -> {
                    reply("OK");
                    return false;
                }
                case 'k' -> {
                    machine.end();
                    return false;
                }
                case 'q', 'Q' -> query(p);
                case 'v' -> {
                    if (p.equals("vCont?")) {
                        reply("vCont;c;C;s;S");
                    } else if (p.startsWith("vCont;")) {
                        resume(p.substring(6));
                    } else if (p.startsWith("vKill;")) {
                        reply("OK");
                        machine.end();
                        return false;
                    } else {
                        reply("");
                    }
                }
                default -> reply("");
            }
            return true;
        }

        private void query(String p) throws IOException {
            if (p.startsWith("qSupported")) {
                reply(
                        "PacketSize=%x;QStartNoAckMode+;qXfer:features:read+;vContSupported+"
                                .formatted(PACKET_LIMIT));
            } else if (p.equals("QStartNoAckMode")) {
                reply("OK");
                acknowledge = false;
            } else if (p.startsWith("qXfer:features:read:target.xml:")) {
                String[] range = p.substring(p.lastIndexOf(':') + 1).split(",", -1);
                int start = Integer.parseInt(range[0], 16);
                int length = Integer.parseInt(range[1], 16);
                String xml = GdbRegisters.description();
                int end = Math.min(xml.length(), Math.addExact(start, length));
                reply(
                        start >= xml.length()
                                ? "l"
                                : (end == xml.length() ? "l" : "m") + xml.substring(start, end));
            } else if (p.equals("qC")) {
                reply("QC%x".formatted(current + 1));
            } else if (p.equals("qfThreadInfo")) {
                StringBuilder ids = new StringBuilder("m");
                for (int k = 1; k <= vcpus.size(); k++) {
                    ids.append(k == 1 ? "" : ",").append(Integer.toHexString(k));
                }
                reply(ids.toString());
            } else if (p.equals("qsThreadInfo")) {
                reply("l");
            } else if (p.startsWith("qThreadExtraInfo,")) {
                long id = Long.parseLong(p.substring(17), 16);
                reply(hex(("vCPU " + (id - 1)).getBytes(StandardCharsets.US_ASCII)));
            } else if (p.startsWith("qRcmd,")) {
                monitor(
                        new String(
                                HexFormat.of().parseHex(p.substring(6)), StandardCharsets.UTF_8));
            } else if (p.equals("qAttached")) {
                reply("1");
            } else {
                reply("");
            }
        }

        /**
         * Linux's scripts/gdb take a stub that tells its version for one whose threads are CPUs.
         */
        private void monitor(String command) throws IOException {
            boolean known = command.strip().equals("info version");
            String text = known ? "Queztl\n" : "The only monitor command is 'info version'.\n";
            reply("O" + hex(text.getBytes(StandardCharsets.US_ASCII)));
            reply(known ? "OK" : "E01");
        }

        private void resume(String actions) {
            boolean step = false;
            for (String action : actions.split(";", -1)) {
                if (action.startsWith("s") || action.startsWith("S")) {
                    step = true;
                    int colon = action.indexOf(':');
                    if (colon > 0) {
                        long id = Long.parseLong(action.substring(colon + 1), 16);
                        if (id > 0 && id <= vcpus.size()) {
                            current = (int) id - 1;
                        }
                    }
                }
            }
            go(step);
        }

        private synchronized void go(boolean step) {
            boolean wanted = step;
            Boolean ignored =
                    on(
                            current,
                            v -> {
                                v.singleStep(wanted);
                                return true;
                            });
            // GDB removes a breakpoint to step over it, so a step keeps the other vCPUs' hits.
            unreported.removeIf(stop -> step ? stop.vcpu == current : !isWanted(stop));
            running = step ? List.of(vcpus.get(current)) : vcpus;
            if (!reportStop()) {
                machine.goOn(running, true);
            }
        }

        private void breakpoint(String p) throws IOException {
            String[] parts = p.substring(1).split(",", -1);
            long address = Long.parseUnsignedLong(parts[1], 16);
            boolean set = p.charAt(0) == 'Z';
            switch (parts[0]) {
                case "0", "1" -> change(breakpoints, address, set);
                case "2", "3", "4" -> {
                    int bytes = Integer.parseInt(parts[2], 16);
                    if (bytes < 1 || bytes > MOST_WATCHED_BYTES) {
                        throw new IllegalArgumentException("length " + parts[2]);
                    }
                    boolean reads = !parts[0].equals("2");
                    boolean writes = !parts[0].equals("3");
                    change(watchpoints, new Watchpoint(address, bytes, reads, writes), set);
                }
                default -> {
                    reply("");
                    return;
                }
            }
            setBreakpoints();
            reply("OK");
        }

        private static <T> void change(Set<T> all, T one, boolean set) {
            if (set) {
                all.add(one);
            } else {
                all.remove(one);
            }
        }

        // ---- registers and memory

        private byte[] register(int n) {
            return GdbRegisters.read(on(current, Vcpu::state), n);
        }

        private String allRegisters() {
            CpuState s = on(current, Vcpu::state);
            StringBuilder text = new StringBuilder();
            for (int n = 0; n < GdbRegisters.COUNT; n++) {
                text.append(hex(GdbRegisters.read(s, n)));
            }
            return text.toString();
        }

        private void writeAll(String hex) throws IOException {
            byte[] all = HexFormat.of().parseHex(hex);
            int at = 0;
            for (int n = 0;
                    n < GdbRegisters.COUNT && at + GdbRegisters.size(n) <= all.length;
                    n++) {
                writeRegister(n, Arrays.copyOfRange(all, at, at + GdbRegisters.size(n)));
                at += GdbRegisters.size(n);
            }
            reply("OK");
        }

        private void writeRegister(int n, byte[] value) {
            Boolean ignored =
                    on(
                            current,
                            v -> {
                                v.restore(GdbRegisters.write(v.state(), n, value));
                                return true;
                            });
        }

        private void readMemory(String p) throws IOException {
            String[] parts = p.split(",", -1);
            long address = Long.parseUnsignedLong(parts[0], 16);
            int length = Math.min(Integer.parseUnsignedInt(parts[1], 16), PACKET_LIMIT / 2);
            if (length < 0) {
                throw new IllegalArgumentException("length " + parts[1]);
            }
            byte[] data = new byte[length];
            int done = 0;
            while (done < length) {
                long at = address + done;
                int n = (int) Math.min(length - done, 4096 - (at & 0xfff));
                long physical = on(current, v -> v.translate(at));
                if (physical < 0 || !memory.isRam(physical, n)) {
                    break;
                }
                memory.read(physical, data, done, n);
                done += n;
            }
            reply(done == 0 && length > 0 ? "E14" : hex(Arrays.copyOf(data, done)));
        }

        private void writeMemory(String p) throws IOException {
            int colon = p.indexOf(':');
            String[] parts = p.substring(0, colon).split(",", -1);
            long address = Long.parseUnsignedLong(parts[0], 16);
            byte[] data = HexFormat.of().parseHex(p.substring(colon + 1));
            int done = 0;
            while (done < data.length) {
                long at = address + done;
                int n = (int) Math.min(data.length - done, 4096 - (at & 0xfff));
                long physical = on(current, v -> v.translate(at));
                try {
                    memory.write(physical, data, done, n);
                } catch (GuestMemoryException e) {
                    reply("E14");
                    return;
                }
                done += n;
            }
            reply("OK");
        }

        private static String hex(byte[] bytes) {
            return HexFormat.of().formatHex(bytes);
        }
    }
}
