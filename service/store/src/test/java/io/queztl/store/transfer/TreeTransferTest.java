package io.queztl.store.transfer;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.store.transfer.TreeMessage.Kind;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A {@link TreeSender} and a {@link TreeReceiver}, connected directly. */
final class TreeTransferTest {
    @TempDir Path source;
    @TempDir Path target;
    @TempDir Path outside;

    private long sent;

    private void round(TreeSender sender, TreeReceiver receiver) throws IOException {
        sent = 0;
        sender.round(message -> {
            sent += message.length;
            receiver.receive(message);
        });
        receiver.sync();
    }

    @Test
    void randomChangesBetweenRounds_copyIsExact() throws IOException {
        long seed = Long.getLong("queztl.test.seed", 33);
        System.out.println("seed " + seed);
        Random random = new Random(seed);
        try (TreeSender sender = new TreeSender(source);
                TreeReceiver receiver = TreeReceiver.ofTree(target)) {
            for (int round = 0; round < 40; round++) {
                for (int i = 0; i < 12; i++) {
                    change(random);
                }
                round(sender, receiver);
                assertThat(describe(target)).isEqualTo(describe(source));
            }
        }
    }

    private Path anyPath(Random random) {
        Path path = source.resolve("n" + random.nextInt(6));
        while (Files.isDirectory(path, NOFOLLOW_LINKS) && random.nextInt(4) > 0) {
            path = path.resolve("n" + random.nextInt(4));
        }
        return path;
    }

    private void change(Random random) {
        Path path = anyPath(random);
        boolean link = Files.isSymbolicLink(path);
        try {
            switch (random.nextInt(link ? 2 : 10)) {
                case 0 -> Files.delete(path);
                case 1 -> Files.move(path, anyPath(random), StandardCopyOption.ATOMIC_MOVE);
                case 2 -> Files.createDirectory(path);
                case 3 -> Files.createSymbolicLink(path, outside);
                case 4 -> Files.createLink(anyPath(random), path);
                case 5 ->
                        Files.setPosixFilePermissions(
                                path,
                                PosixFilePermissions.fromString(
                                        random.nextBoolean() ? "r-x------" : "rwxr-x--x"));
                case 6 ->
                        attributes(path)
                                .write(
                                        "a" + random.nextInt(2),
                                        StandardCharsets.UTF_8.encode("v" + random.nextInt()));
                default -> {
                    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
                        byte[] data = new byte[random.nextInt(90_000)];
                        if (random.nextBoolean()) {
                            random.nextBytes(data);
                        }
                        file.seek(random.nextInt(100_000));
                        file.write(data);
                        file.setLength(random.nextInt(200_000));
                    }
                }
            }
        } catch (IOException e) {
            // The change does not fit the path.
        }
    }

    private static UserDefinedFileAttributeView attributes(Path path) {
        return Files.getFileAttributeView(path, UserDefinedFileAttributeView.class);
    }

    private static List<String> describe(Path root) throws IOException {
        List<String> lines = new ArrayList<>();
        Map<Object, Path> first = new HashMap<>();
        try (Stream<Path> all = Files.walk(root)) {
            for (Path path : all.sorted().toList()) {
                Path name = root.relativize(path);
                first.putIfAbsent(Files.getAttribute(path, "unix:ino", NOFOLLOW_LINKS), name);
                List<Object> facts = new ArrayList<>();
                facts.add(first.get(Files.getAttribute(path, "unix:ino", NOFOLLOW_LINKS)));
                facts.add(Files.getAttribute(path, "unix:mode", NOFOLLOW_LINKS));
                facts.add(Files.getLastModifiedTime(path, NOFOLLOW_LINKS));
                if (Files.isSymbolicLink(path)) {
                    facts.add(Files.readSymbolicLink(path));
                } else {
                    for (String attribute : attributes(path).list().stream().sorted().toList()) {
                        byte[] value = (byte[]) Files.getAttribute(path, "user:" + attribute);
                        facts.add(attribute + Arrays.toString(value));
                    }
                }
                if (Files.isRegularFile(path, NOFOLLOW_LINKS)) {
                    facts.add(Arrays.hashCode(Files.readAllBytes(path)));
                }
                lines.add(name + " " + facts);
            }
        }
        return lines;
    }

    @Test
    void oneByteOfALargeSparseFileChanges_oneBlockIsSent() throws IOException {
        byte[] data = new byte[1 << 20];
        new Random(1).nextBytes(data);
        try (RandomAccessFile file = new RandomAccessFile(source.resolve("db").toFile(), "rw");
                TreeSender sender = new TreeSender(source);
                TreeReceiver receiver = TreeReceiver.ofTree(target)) {
            file.seek(100L << 30);
            file.write(data);
            round(sender, receiver);
            assertThat(sent).isBetween(1L << 20, 2L << 20);
            assertThat(ContentStore.allocatedBytes(target.resolve("db"))).isLessThan(2 << 20);

            file.seek(100L << 30);
            file.write(data[0] + 1);
            round(sender, receiver);
            assertThat(sent).isBetween((long) TreeMessage.BLOCK, 2L * TreeMessage.BLOCK);
        }
    }

    @Test
    void pathsThatLeaveTheFolder_areRefused() throws IOException {
        Files.writeString(outside.resolve("secret"), "x");
        try (TreeReceiver receiver = TreeReceiver.ofTree(target)) {
            TreeMessage.of(Kind.SYMBOLIC_LINK, "out", outside.toString()).send(receiver::receive);
            String up = "../" + outside.getFileName();
            for (TreeMessage message :
                    List.of(
                            TreeMessage.of(Kind.FILE, "out/new", 0, 0),
                            TreeMessage.of(Kind.FILE, up + "/new", 0, 0),
                            TreeMessage.of(Kind.FILE, outside + "/new", 0, 0),
                            TreeMessage.of(Kind.REMOVE, "out/secret", 0, 0),
                            TreeMessage.of(Kind.REMOVE, "..", 0, 0),
                            TreeMessage.of(Kind.REOPEN, "out", 0, 0),
                            TreeMessage.of(Kind.STATUS, "..", 0777, 0),
                            TreeMessage.of(Kind.HARD_LINK, "mine", "out/secret"),
                            TreeMessage.of(Kind.DATA, "", "no file is open"))) {
                assertThatThrownBy(() -> message.send(receiver::receive), "%s", message)
                        .isInstanceOf(IOException.class);
            }
        }
        assertThat(outside.toFile().list()).containsExactly("secret");
        assertThat(outside.resolve("secret")).hasContent("x");
    }

    @Test
    void receiverOfFiles_refusesOtherNamesAndLinks() throws IOException {
        Path file = Files.writeString(source.resolve("file"), "text");
        try (TreeReceiver receiver = TreeReceiver.ofFiles(target, "a/b"::equals)) {
            FileSender.send(file, "a/b", receiver::receive);
            assertThatThrownBy(() -> FileSender.send(file, "c", receiver::receive))
                    .hasMessage("the file 'c' is not expected");
            assertThatThrownBy(() ->
                            TreeMessage.of(Kind.SYMBOLIC_LINK, "a/b", "x").send(receiver::receive))
                    .isInstanceOf(IOException.class);
        }
        assertThat(target.resolve("a/b")).hasContent("text");
    }

    @Test
    void damagedMessages_failOnlyWithIoExceptions() throws IOException {
        Random random = new Random(7);
        for (int i = 0; i < 60; i++) {
            change(random);
        }
        List<byte[]> messages = new ArrayList<>();
        try (TreeSender sender = new TreeSender(source)) {
            sender.round(messages::add);
        }
        int refused = 0;
        try (TreeReceiver receiver = TreeReceiver.ofTree(target)) {
            for (int i = 0; i < 5000; i++) {
                byte[] message = messages.get(i % messages.size()).clone();
                message[random.nextInt(Math.min(message.length, 28))] = (byte) random.nextInt(48);
                try {
                    receiver.receive(random.nextInt(20) == 0 ? Arrays.copyOf(message, 9) : message);
                } catch (IOException e) {
                    refused++;
                }
            }
        }
        assertThat(refused).isPositive();
        assertThat(outside).isEmptyDirectory();
    }
}
