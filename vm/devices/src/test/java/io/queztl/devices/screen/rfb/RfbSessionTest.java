package io.queztl.devices.screen.rfb;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Cursor;
import io.queztl.devices.screen.Picture;
import io.queztl.devices.screen.Screen;
import io.queztl.devices.screen.ScreenInput;
import io.queztl.testkit.random.Seeds;
import io.queztl.testkit.screen.VncViewer;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
class RfbSessionTest {
    @TempDir Path folder = Path.of("");

    private final Screen screen = new Screen(200, 150);
    private final Random random = new Random(Seeds.seed("RFB"));
    private final BlockingQueue<String> input = new LinkedBlockingQueue<>();
    private final List<Thread> sessions = new ArrayList<>();
    private final List<Throwable> bugs = new CopyOnWriteArrayList<>();

    private final ScreenInput guest =
            new ScreenInput() {
                @Override
                public void key(int code, boolean down) {
                    input.add((down ? "+" : "-") + code);
                }

                @Override
                public void button(int code, boolean down) {
                    key(code, down);
                }

                @Override
                public void move(int x, int y) {
                    input.add(
                            "at %d %d"
                                    .formatted(x * 200 / (AXIS_MAX + 1), y * 150 / (AXIS_MAX + 1)));
                }

                @Override
                public void scroll(int right, int up) {
                    input.add("scroll %d %d".formatted(right, up));
                }

                @Override
                public void resize(int width, int height) {
                    input.add("size %d %d".formatted(width, height));
                }
            };

    /** The viewer's end of a new session. Its threads report to {@link #bugs}. */
    private SocketChannel connect(@Nullable String password) throws IOException {
        UnixDomainSocketAddress address = UnixDomainSocketAddress.of(folder.resolve("s"));
        try (ServerSocketChannel server =
                ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(address)) {
            SocketChannel viewer = SocketChannel.open(address);
            SocketChannel channel = server.accept();
            ThreadGroup group =
                    new ThreadGroup("session") {
                        @Override
                        public void uncaughtException(Thread thread, Throwable e) {
                            bugs.add(e);
                        }
                    };
            sessions.add(Thread.ofPlatform().group(group).start(() -> serve(channel, password)));
            return viewer;
        } finally {
            Files.delete(address.getPath());
        }
    }

    private void serve(SocketChannel channel, @Nullable String password) {
        try (channel) {
            RfbSession session =
                    new RfbSession(
                            Channels.newInputStream(channel), Channels.newOutputStream(channel));
            session.admit(password);
            session.serve(screen, guest, "test");
        } catch (IOException e) {
            input.add("dropped");
        }
    }

    @AfterEach
    void sessions_endWithoutBugs() throws InterruptedException {
        for (Thread session : sessions) {
            session.join();
        }
        assertThat(bugs).isEmpty();
    }

    /** Draws noise, runs or one colour. */
    private void draw(Area area) {
        Picture picture = new Picture(area.width(), area.height());
        int change = List.of(1, 3, 300, Integer.MAX_VALUE).get(random.nextInt(4));
        int colour = 1 + random.nextInt(0xff_ffff);
        for (int i = 0; i < picture.pixels().length; i++) {
            colour = random.nextInt(change) == 0 ? 1 + random.nextInt(0xff_ffff) : colour;
            picture.pixels()[i] = colour;
        }
        screen.draw(picture, picture.area(), area.x(), area.y());
    }

    private void follow(VncViewer viewer, boolean withCursor) throws IOException {
        while (!Arrays.equals(viewer.pixels(), screen.read(screen.area(), withCursor).pixels())) {
            viewer.update();
        }
    }

    private List<String> take(int count) throws InterruptedException {
        List<String> events = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            events.add(input.take());
        }
        return events;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, VncViewer.ZRLE})
    void viewer_followsDrawingAndResizing(int encoding) throws Exception {
        try (VncViewer viewer = new VncViewer(connect(null), encoding, VncViewer.SIZE)) {
            for (int i = 0; i < 12; i++) {
                if (i % 4 == 0) {
                    screen.switchOn(130 + random.nextInt(200), 130 + random.nextInt(100));
                }
                draw(
                        new Area(
                                random.nextInt(30),
                                random.nextInt(30),
                                1 + random.nextInt(100),
                                1 + random.nextInt(100)));
                follow(viewer, true);
            }
        }
    }

    @Test
    void update_hasOnlyTheTilesThatDiffer() throws Exception {
        try (VncViewer viewer = new VncViewer(connect(null))) {
            assertThat(viewer.update()).isEqualTo(200 * 150);
            Picture whole = new Picture(200, 150);
            whole.pixels()[70 * 200 + 70] = 1;
            screen.draw(whole, whole.area(), 0, 0);
            assertThat(viewer.update()).isEqualTo(64 * 64);
        }
    }

    @Test
    void cursor_isSentAsAShape_orDrawnIntoThePixels() throws Exception {
        screen.switchOn(200, 150);
        Picture shape = new Picture(64, 64);
        Arrays.fill(shape.pixels(), 0, 10, 0xff12_3456);
        screen.cursor(new Cursor(shape, 0, 0), 60, 60);
        try (VncViewer able = new VncViewer(connect(null), VncViewer.CURSOR);
                VncViewer plain = new VncViewer(connect(null))) {
            able.update();
            assertThat(able.cursorPixels()).isEqualTo(10);
            assertThat(able.pixels()).containsOnly(0);
            follow(plain, true);
            screen.cursor(screen.cursor(), 150, 140);
            follow(plain, true);
            assertThat(plain.pixels()[140 * 200 + 150]).isEqualTo(0x12_3456);
        }
    }

    @Test
    void input_reachesTheGuest_andIsReleasedWhenTheViewerLeaves() throws Exception {
        try (VncViewer viewer = new VncViewer(connect(null), VncViewer.EXTENDED_SIZE)) {
            viewer.typeLine("a?");
            assertThat(take(8))
                    .containsExactly("+30", "-30", "+42", "+53", "-42", "-53", "+28", "-28");
            viewer.askForSize(1024, 768);
            viewer.pointer(1 | 1 << 4, 199, 33);
            viewer.key(0xffe3, true);
            assertThat(take(5))
                    .containsExactly("size 1024 768", "at 199 33", "scroll 0 -1", "+272", "+29");
        }
        assertThat(take(2)).containsExactly("-29", "-272");
    }

    @ParameterizedTest
    @CsvSource({"003.003,secret,0", "003.008,secret,0", "003.007,guess,1", "003.008,guess,1"})
    void password_isChecked(String version, String given, int result) throws Exception {
        try (SocketChannel channel = connect("secret")) {
            DataInputStream in = new DataInputStream(Channels.newInputStream(channel));
            DataOutputStream out = new DataOutputStream(Channels.newOutputStream(channel));
            in.skipNBytes(12);
            out.writeBytes("RFB " + version + "\n");
            if (version.equals("003.003")) {
                assertThat(in.readInt()).isEqualTo(RfbLayout.PASSWORD);
            } else {
                assertThat(in.readNBytes(2)).containsExactly(1, RfbLayout.PASSWORD);
                out.writeByte(RfbLayout.PASSWORD);
            }
            out.write(Handshake.response(given, in.readNBytes(16)));
            assertThat(in.readInt()).isEqualTo(result);
        }
    }

    @Test
    void viewerThatSkipsThePassword_isDropped() throws Exception {
        try (SocketChannel channel = connect("secret")) {
            channel.write(StandardCharsets.US_ASCII.encode("RFB 003.008\n\1\1"));
            assertThat(take(1)).containsExactly("dropped");
        }
    }

    /** The hostile viewers never read, so their updates stall as well. */
    @Test
    @Timeout(3600)
    void hostileViewers_neverStopTheScreen() throws Exception {
        screen.switchOn(640, 480);
        draw(screen.area());
        int count = Integer.getInteger("queztl.test.viewers", Seeds.all() ? 20_000 : 50);
        try (VncViewer honest = new VncViewer(connect(null), VncViewer.ZRLE);
                SocketChannel stalled = connect(null)) {
            stalled.write(
                    StandardCharsets.US_ASCII.encode("RFB 003.008\n\1\1\3\0\0\0\0\0\177\0\177\0"));
            for (int i = 0; i < count; i++) {
                try (SocketChannel hostile = connect(null)) {
                    hostile.write(hostileMessages());
                    if (i % 10 == 0) {
                        draw(new Area(random.nextInt(500), random.nextInt(400), 50, 50));
                        follow(honest, true);
                    }
                    LockSupport.parkNanos(1_000_000);
                }
                sessions.removeLast().join();
                input.clear();
            }
        }
    }

    /** Messages of the right lengths with random fields, and at the end random bytes. */
    private ByteBuffer hostileMessages() {
        ByteBuffer out = ByteBuffer.allocate(4096);
        out.put(
                StandardCharsets.US_ASCII.encode(
                        random.nextInt(20) == 0 ? "GET / HTTP/1.1" : "RFB 003.008\n\1\1"));
        for (int i = random.nextInt(40); i > 0; i--) {
            switch (random.nextInt(8)) {
                case 0 ->
                        out.putInt(RfbLayout.SET_PIXEL_FORMAT)
                                .put((byte) (8 << random.nextInt(3)))
                                .put(noise(15));
                case 1 -> {
                    out.put((byte) RfbLayout.SET_ENCODINGS).put((byte) 0).putShort((short) 3);
                    random.ints(3, 0, 6)
                            .forEach(n -> out.putInt(new int[] {0, 16, -223, -239, -258, -308}[n]));
                }
                case 2, 3 -> out.put((byte) RfbLayout.UPDATE_REQUEST).put(noise(9));
                case 4 -> out.put((byte) RfbLayout.KEY).put(noise(7));
                case 5 -> out.put((byte) RfbLayout.POINTER).put(noise(5));
                case 6 -> out.put((byte) RfbLayout.EXTENDED_KEY).put((byte) 0).put(noise(10));
                default ->
                        out.put((byte) RfbLayout.SET_DESKTOP_SIZE)
                                .put(noise(5))
                                .putShort((short) 0);
            }
        }
        return out.put(random.nextBoolean() ? new byte[] {RfbLayout.CUT_TEXT} : noise(1))
                .put(noise(20))
                .flip();
    }

    private byte[] noise(int count) {
        byte[] bytes = new byte[count];
        for (int i = 0; i < count; i++) {
            bytes[i] = (byte) (random.nextBoolean() ? 0 : random.nextInt());
        }
        return bytes;
    }
}
