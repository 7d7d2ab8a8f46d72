package io.queztl.e2e.cpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.TinyKernel;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.gdb.GdbServer;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A debugger's side of the remote protocol, against a guest of a few instructions. */
@Timeout(120)
class GdbServerTest {
    /** mov al, 21; out 0xf4, al; hlt; jmp -3 */
    private static final String CODE = "b015e6f4f4ebfd";

    private static final long ENTRY = 0x10_0020;

    @TempDir Path folder;

    /** Speaks the protocol; every packet it sends is acknowledged by '+'. */
    private static final class Debugger implements AutoCloseable {
        private final Socket socket;
        private final InputStream in;
        private final OutputStream out;

        Debugger(int port) throws IOException {
            socket = new Socket(InetAddress.getLoopbackAddress(), port);
            socket.setTcpNoDelay(true);
            in = socket.getInputStream();
            out = socket.getOutputStream();
        }

        void send(String packet) throws IOException {
            int sum = packet.chars().sum() & 0xff;
            out.write("$%s#%02x".formatted(packet, sum).getBytes(StandardCharsets.US_ASCII));
            out.flush();
        }

        String receive() throws IOException {
            StringBuilder text = new StringBuilder();
            int b;
            while ((b = in.read()) != '$') {
                assertThat(b).isNotNegative();
            }
            while ((b = in.read()) != '#') {
                assertThat(b).isNotNegative();
                text.append((char) b);
            }
            in.skipNBytes(2);
            out.write('+');
            return text.toString();
        }

        String ask(String packet) throws IOException {
            send(packet);
            return receive();
        }

        long rip() throws IOException {
            return Long.reverseBytes(Long.parseUnsignedLong(ask("p10"), 16));
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }

    private VirtualMachine machine() throws IOException {
        return machine(TinyKernel.DEBUG_EXIT);
    }

    private VirtualMachine machine(TinyKernel kernel) throws IOException {
        VmConfig config = VmConfig.of(kernel.write(folder)).withMemory(4 << 20).withDebugExit(true);
        return new MachineBuilder(config, new SoftwareAccelerator()).build();
    }

    @Test
    void debugger_readsStepsAndStopsAtBreakpoints() throws Exception {
        try (VirtualMachine vm = machine()) {
            GdbServer server = vm.debug(0);
            vm.startPaused();
            try (Debugger gdb = new Debugger(server.port())) {
                assertThat(gdb.ask("?")).isEqualTo("T05thread:1;");
                assertThat(gdb.ask("qXfer:features:read:target.xml:0,40")).startsWith("m<?xml");
                assertThat(gdb.rip()).isEqualTo(ENTRY);
                assertThat(gdb.ask("m100020,7")).isEqualTo(CODE);
                assertThat(gdb.ask("m40e,2")).as("the BIOS data area").isEqualTo("c09f");
                assertThat(gdb.ask("m413,2")).as("639 KiB").isEqualTo("7f02");
                assertThat(Long.reverseBytes(Long.parseUnsignedLong(gdb.ask("p3c"), 16)) & 1)
                        .as("CR0.PE")
                        .isOne();
                assertThat(gdb.ask("P3c=0000000000000000")).isEqualTo("E01");
                assertThat(gdb.ask("qRcmd,696e666f2076657273696f6e"))
                        .as("info version")
                        .startsWith("O51");
                assertThat(gdb.receive()).isEqualTo("OK");
                assertThat(gdb.ask("m90000000,8")).isEqualTo("E14");

                assertThat(gdb.ask("vCont;s:1")).isEqualTo("T05thread:1;");
                assertThat(gdb.rip()).isEqualTo(ENTRY + 2);
                assertThat(gdb.ask("p0")).startsWith("15");

                assertThat(gdb.ask("P0=1600000000000000")).isEqualTo("OK");
                assertThat(gdb.ask("Z0,100024,1")).isEqualTo("OK");
                assertThat(gdb.ask("P10=2000100000000000")).isEqualTo("OK");
                assertThat(gdb.ask("M100022,2:9090")).isEqualTo("OK");
                assertThat(gdb.ask("c")).isEqualTo("T05thread:1;");
                assertThat(gdb.rip()).isEqualTo(ENTRY + 4);
                assertThat(gdb.ask("M100024,4:b01e e6f4".replace(" ", ""))).isEqualTo("OK");
                gdb.send("c");
            }
            assertThat(vm.awaitExit().toString()).contains("61");
        }
    }

    @Test
    void debugger_thatLeavesWhileTheGuestStops_letsItGoOn() throws Exception {
        for (int round = 0; round < 100; round++) {
            try (VirtualMachine vm = machine()) {
                GdbServer server = vm.debug(0);
                vm.startPaused();
                try (Debugger gdb = new Debugger(server.port())) {
                    assertThat(gdb.ask("Z0,100022,1")).isEqualTo("OK");
                    gdb.send("c");
                }
                assertThat(vm.awaitExit().toString()).contains("43");
            }
        }
    }

    @Test
    void breakpoint_thatTwoVcpusHit_isReportedOnceForEachHit() throws Exception {
        VmConfig config =
                VmConfig.of(TinyKernel.LOOP.write(folder)).withMemory(4 << 20).withCpus(2);
        try (VirtualMachine vm = new MachineBuilder(config, new SoftwareAccelerator()).build()) {
            GdbServer server = vm.debug(0);
            vm.startPaused();
            try (Debugger gdb = new Debugger(server.port())) {
                // INIT and STARTUP at 0x8000 for the other vCPU;
                // xor ebx, ebx; mov eax, 0x8005; jmp eax
                String first =
                        "c7050003e0fe00450c00" + "c7050003e0fe08460c00" + "31dbb805800000ffe0";
                assertThat(gdb.ask("M100020,1d:" + first)).isEqualTo("OK");
                // jmp 0:0x8005; then, in both modes: inc bx; jmp -3
                assertThat(gdb.ask("M8000,8:ea0580000043ebfd")).isEqualTo("OK");
                assertThat(gdb.ask("Z0,8005,1")).isEqualTo("OK");
                long[] hits = new long[2];
                while (Math.min(hits[0], hits[1]) < 200) {
                    String stop = gdb.ask("c");
                    assertThat(stop).matches("T05thread:[12];");
                    assertThat(gdb.rip()).isEqualTo(0x8005);
                    long rbx = Long.reverseBytes(Long.parseUnsignedLong(gdb.ask("p1"), 16));
                    int vcpu = stop.contains("1") ? 0 : 1;
                    assertThat(rbx & 0xffff).isEqualTo(hits[vcpu]++ & 0xffff);
                    if (hits[vcpu] % 2 == 0) {
                        // GDB steps over a breakpoint without it.
                        assertThat(gdb.ask("z0,8005,1")).isEqualTo("OK");
                        assertThat(gdb.ask("vCont;s:" + (vcpu + 1))).isEqualTo(stop);
                        assertThat(gdb.ask("Z0,8005,1")).isEqualTo("OK");
                    }
                }
            }
        }
    }

    @Test
    void malformedPackets_areRefusedAndTheGuestGoesOn() throws Exception {
        try (VirtualMachine vm = machine()) {
            GdbServer server = vm.debug(0);
            vm.startPaused();
            try (Debugger gdb = new Debugger(server.port())) {
                assertThat(gdb.ask("mxyz,zz")).isEqualTo("E01");
                assertThat(gdb.ask("P99")).isEqualTo("E01");
                assertThat(gdb.ask("M100000,1:zz")).isEqualTo("E01");
                assertThat(gdb.ask("qXfer:features:read:target.xml:-1,9")).isEqualTo("E01");
                assertThat(gdb.ask("m0,-5")).isEqualTo("E01");
                assertThat(gdb.ask("unknown")).isEmpty();
                assertThat(gdb.ask("D")).isEqualTo("OK");
            }
            assertThat(vm.awaitExit().toString()).contains("43");
        }
    }

    @Test
    void watchpoint_stopsBehindTheAccess() throws Exception {
        try (VirtualMachine vm = machine()) {
            GdbServer server = vm.debug(0);
            vm.startPaused();
            try (Debugger gdb = new Debugger(server.port())) {
                // mov byte [0x102002], 7; mov al, [0x102002]; then as above
                String code = "c6050220100007" + "a002201000" + CODE;
                assertThat(gdb.ask("M100020,13:" + code)).isEqualTo("OK");
                assertThat(gdb.ask("Z2,102000,4")).isEqualTo("OK");
                assertThat(gdb.ask("c")).isEqualTo("T05watch:102000;thread:1;");
                assertThat(gdb.rip()).isEqualTo(ENTRY + 7);
                assertThat(gdb.ask("m102002,1")).isEqualTo("07");
                assertThat(gdb.ask("z2,102000,4")).isEqualTo("OK");
                assertThat(gdb.ask("Z3,102002,1")).isEqualTo("OK");
                assertThat(gdb.ask("c")).isEqualTo("T05rwatch:102002;thread:1;");
                assertThat(gdb.rip()).isEqualTo(ENTRY + 12);
                assertThat(gdb.ask("Z4,102002,0")).isEqualTo("E01");
                gdb.send("c");
            }
            assertThat(vm.awaitExit().toString()).contains("43");
        }
    }

    @Test
    void kill_endsTheVm() throws Exception {
        try (VirtualMachine vm = machine(TinyKernel.LOOP)) {
            GdbServer server = vm.debug(0);
            vm.startPaused();
            try (Debugger gdb = new Debugger(server.port())) {
                gdb.send("k");
                assertThat(vm.awaitExit()).isEqualTo(new Outcome.Stopped());
            }
        }
    }

    @Test
    void pausedVm_whenADebuggerComesAndGoes_staysPausedUnlessItSaysContinue() throws Exception {
        try (VirtualMachine vm = machine(TinyKernel.LOOP)) {
            GdbServer server = vm.debug(0);
            vm.start();
            vm.pause();
            try (Debugger gdb = new Debugger(server.port())) {
                assertThat(gdb.ask("?")).isEqualTo("T05thread:1;");
                assertThat(vm.debugged()).isTrue();
                assertThat(gdb.ask("D")).isEqualTo("OK");
            }
            await("the debugger's end").until(() -> !vm.debugged());
            assertThat(vm.paused()).isTrue();
            assertThat(vm.clock().paused()).isTrue();
            try (Debugger gdb = new Debugger(server.port())) {
                assertThat(gdb.ask("?")).isEqualTo("T05thread:1;");
                gdb.send("c");
                await("the VM resumes").until(() -> !vm.paused());
                assertThat(vm.clock().paused()).isFalse();
                gdb.out.write(3);
                assertThat(gdb.receive()).isEqualTo("T02thread:1;");
                assertThat(vm.clock().paused()).isTrue();
            }
            await("the VM resumes").until(() -> !vm.paused());
            assertThat(vm.clock().paused()).isFalse();
        }
    }
}
