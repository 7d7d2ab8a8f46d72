package io.queztl.gpu.opencl;

import static io.queztl.gpu.opencl.Client.request;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import io.queztl.testkit.random.Seeds;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.IntBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The service's limits, its saved state, and what a hostile guest can do to it. */
@Timeout(600)
class OpenClServiceTest {
    private static final long MEMORY = 16 << 20;
    private static final long MINUTE = TimeUnit.MINUTES.toNanos(1);
    private static final int COUNT = 0, WILD = 1, ENDLESS = 2;
    private static final String KERNELS =
            """
            kernel void count(global volatile int *x, long n) { while (n-- > 0) x[get_global_id(0)]++; }
            kernel void wild(global long *x, long n) { x[n * (get_global_id(0) + 1)] = x[-n]; }
            kernel void endless(global volatile int *x, long n) { for (;;) x[0]++; }
            """;

    /** Has the cache of builds. */
    @TempDir static Path folder = Path.of("");

    private static OpenClService service() throws IOException {
        return TestGpu.simulator(folder, MEMORY, 100);
    }

    private static byte[] save(OpenClService service) throws Exception {
        service.hold("test");
        assertThat(service.awaitRest(MINUTE)).isTrue();
        ByteArrayOutputStream saved = new ByteArrayOutputStream();
        service.save(saved);
        return saved.toByteArray();
    }

    /** Moves a client to another service, and returns the saved state. */
    private static byte[] move(Client client, OpenClService to) throws Exception {
        byte[] saved = save(client.service);
        to.hold("test");
        to.load(new ByteArrayInputStream(saved));
        assertThat(save(to)).isEqualTo(saved);
        to.release("test");
        client.service = to;
        return saved;
    }

    @Test
    void sessionThatMovesAtEveryStep_computesRight() throws Exception {
        try (OpenClService one = service();
                OpenClService two = service()) {
            Client client = new Client(one);
            int program = client.load(client.build(KERNELS));
            int items = 1 << 14;
            int buffer = client.allocate(4 * items);
            byte[] write = request(Operation.WRITE).int32(buffer).int64(4).data(4).finish().array();
            for (byte each :
                    ByteBuffer.allocate(write.length + 4).put(write).put((byte) 9).array()) {
                client.send(new byte[] {each});
                move(client, client.service == one ? two : one);
            }
            assertThat(client.reply().status()).isZero();
            long before = one.usage().kernels() + two.usage().kernels();
            client.send(Client.run(program, COUNT, items, buffer, 100));
            for (int pause = 1;
                    one.usage().kernels() + two.usage().kernels() == before;
                    pause += 2) {
                Thread.sleep(pause);
                move(client, client.service == one ? two : one);
            }
            assertThat(client.reply().status()).isZero();
            IntBuffer result = client.read(buffer, 4 * items).asIntBuffer();
            for (int i = 0; i < items; i++) {
                assertThat(result.get(i)).isEqualTo(i == 1 ? 109 : 100);
            }
        }
    }

    /** The fixture has a buffer of 1,024 zeros and a launch of {@code count} that has not begun. */
    @Test
    void stateOfVersion1_continues() throws Exception {
        try (OpenClService service = service();
                InputStream fixture =
                        Objects.requireNonNull(getClass().getResourceAsStream("state-1"))) {
            Client client = new Client(service);
            service.load(fixture);
            assertThat(client.reply().status()).isZero();
            assertThat(client.read(1, 4096).getInt(4092)).isEqualTo(5);
        }
    }

    @Test
    void damagedState_isRefused_andHoldsNoMemory() throws Exception {
        Random random = new Random(Seeds.seed("damaged state"));
        try (OpenClService service = service()) {
            Client client = new Client(service);
            client.done(
                    request(Operation.FILL)
                            .int32(client.allocate(64))
                            .int64(0)
                            .int64(64)
                            .block(new byte[] {1}));
            client.send(new byte[3]);
            byte[] saved = save(service);
            for (int i = 0; i < saved.length; i++) {
                byte[] damaged = saved.clone();
                damaged[i] ^= (byte) (1 + random.nextInt(255));
                for (byte[] each : List.of(damaged, Arrays.copyOf(saved, i))) {
                    assertThatThrownBy(() -> service.load(new ByteArrayInputStream(each)))
                            .isInstanceOf(IOException.class);
                    assertThat(service.usage().memoryBytes()).isZero();
                }
            }
        }
    }

    @Test
    void memory_isLimited_andPrivateToASession() throws Exception {
        try (OpenClService service = service()) {
            Client first = new Client(service);
            Client second = new Client(service);
            int buffer = first.allocate(MEMORY / 2);
            assertThat(second.ask(request(Operation.ALLOCATE).int64(MEMORY / 2 + 1)).status())
                    .isEqualTo(Status.ALLOCATION_FAILURE);
            assertThat(second.ask(request(Operation.FREE).int32(buffer)).status())
                    .isEqualTo(Status.INVALID_BUFFER);
            first.done(
                    request(Operation.FILL)
                            .int32(buffer)
                            .int64(0)
                            .int64(MEMORY / 2)
                            .block(new byte[] {1}));
            service.end(first.session);
            assertThat(second.read(second.allocate(MEMORY / 2 + 1), 4096).array()).containsOnly(0);
        }
    }

    @Test
    void timeLimit_makesKernelsWait() throws Exception {
        try (OpenClService service = TestGpu.simulator(folder, MEMORY, 25)) {
            Client client = new Client(service);
            Message launch =
                    Client.run(
                            client.load(client.build(KERNELS)),
                            COUNT,
                            256,
                            client.allocate(1024),
                            200);
            long start = System.nanoTime();
            long busy = client.done(launch).int64();
            client.done(launch);
            assertThat(System.nanoTime() - start).isGreaterThanOrEqualTo(4 * busy);
        }
    }

    @Test
    void hostileGuest_harmsOnlyItself() throws Exception {
        Random random = new Random(Seeds.seed("hostile guest"));
        try (OpenClService service = service()) {
            Client honest = new Client(service);
            byte[] binary = honest.build(KERNELS);
            for (int i = 0;
                    i < Integer.getInteger("queztl.gpu.sessions", Seeds.all() ? 5000 : 60);
                    i++) {
                Client client = new Client(service);
                int buffer = client.allocate(4096);
                int program = client.load(binary);
                for (int left = 30;
                        left > 0
                                && attack(client, hostile(random, buffer, program, binary), random);
                        left--) {
                    assertThat(service.usage().memoryBytes()).isBetween(0L, MEMORY);
                }
                // Often at work.
                service.end(client.session);
                assertThat(service.awaitRest(MINUTE)).isTrue();
                assertThat(service.usage().memoryBytes()).isZero();
            }
            int buffer = honest.allocate(1024);
            honest.done(Client.run(honest.load(binary), COUNT, 256, buffer, 3));
            assertThat(honest.read(buffer, 1024).getInt(1020)).isEqualTo(3);
        }
    }

    /** Sends bytes and takes what comes back soon; false if the session is stuck or has ended. */
    private static boolean attack(Client client, byte[] bytes, Random random)
            throws InterruptedException {
        if (client.service.send(client.session, MemorySegment.ofArray(bytes)) <= 0) {
            return false;
        }
        byte[] room = new byte[1 << 16];
        for (int wait = random.nextInt(20); wait >= 0; wait--) {
            long count = client.service.receive(client.session, MemorySegment.ofArray(room));
            if (count > 0) {
                // That is how the service reports its own bugs.
                assertThat(new String(room, 0, (int) count, StandardCharsets.ISO_8859_1))
                        .doesNotContain("the GPU has failed");
                return true;
            }
            Thread.sleep(Duration.ofNanos(200_000));
        }
        return false;
    }

    private static byte[] hostile(Random random, int buffer, int program, byte[] binary) {
        LongSupplier number =
                () ->
                        switch (random.nextInt(5)) {
                            case 0 -> random.nextLong();
                            case 1 -> (1L << random.nextInt(64)) - random.nextInt(2);
                            case 2 -> -random.nextInt(3);
                            default -> random.nextInt(4200);
                        };
        Message request =
                switch (random.nextInt(12)) {
                    case 0 -> request(Operation.ALLOCATE).int64(number.getAsLong());
                    case 1 ->
                            request(Operation.WRITE)
                                    .int32(buffer)
                                    .int64(number.getAsLong())
                                    .data(number.getAsLong());
                    case 2 ->
                            request(Operation.READ)
                                    .int32(buffer)
                                    .int64(number.getAsLong())
                                    .int64(number.getAsLong());
                    case 3 ->
                            request(Operation.COPY)
                                    .int32(buffer)
                                    .int64(number.getAsLong())
                                    .int32(buffer)
                                    .int64(number.getAsLong())
                                    .int64(number.getAsLong());
                    case 4 ->
                            request(Operation.FILL)
                                    .int32(buffer)
                                    .int64(number.getAsLong())
                                    .int64(number.getAsLong())
                                    .block(new byte[random.nextInt(5)]);
                    case 5 -> request(Operation.LOAD).block(damaged(binary, random));
                    case 6 ->
                            Client.run(
                                    program,
                                    random.nextInt(4) == 0 ? ENDLESS : COUNT,
                                    number.getAsLong(),
                                    buffer,
                                    number.getAsLong());
                    case 7, 8 ->
                            Client.run(
                                    program + random.nextInt(3),
                                    WILD,
                                    1 + random.nextInt(4096),
                                    buffer,
                                    number.getAsLong());
                    default ->
                            new Message(random.nextInt(14))
                                    .int32(random.nextInt(5))
                                    .int64(number.getAsLong())
                                    .int64(number.getAsLong());
                };
        byte[] bytes = request.finish().array();
        if (random.nextInt(6) == 0) {
            bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
        }
        return bytes;
    }

    /** SPIR-V with a changed word, and the right checksum. */
    private static byte[] damaged(byte[] binary, Random random) {
        byte[] code = Binary.read(binary, 1, Binary.EXECUTABLE).code();
        code[random.nextInt(code.length) & -2] = (byte) random.nextInt(80);
        return new Binary(1, Binary.EXECUTABLE, code).bytes();
    }

    @Test
    void hostsGpu_isNoCpu() throws Exception {
        Prerequisites.require(
                Files.exists(Path.of("/etc/OpenCL/vendors/pocl.icd")), "PoCL is not installed");
        try (Stream<Path> vendors = Files.list(Path.of("/etc/OpenCL/vendors"))) {
            assumeThat(vendors).as("PoCL is the only driver").hasSize(1);
        }
        assertThatThrownBy(() -> HostDevice.open(MEMORY, false))
                .hasMessageContaining("only CPU devices");
    }

    @Test
    @LongTest
    void hostsDriver_getsNoDirective() throws Exception {
        Path secret = Files.writeString(folder.resolve("secret.h"), "secret");
        try (HostDevice device = HostDevice.open(MEMORY, true)) {
            for (String start : List.of("#", " #", "%:", "??=", "/*\"*/#", "%\\\n:", "\"\r#")) {
                byte[] code = Client.bytes("//\n%sinclude \"%s\"\n".formatted(start, secret));
                assertThatThrownBy(() -> device.load(code)).hasMessageContaining("cannot contain");
            }
        }
    }
}
