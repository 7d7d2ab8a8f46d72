package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ENODATA;
import static io.queztl.devices.virtio.fs.FuseLayout.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.Notes;
import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Entry;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the device remembers of a file is never older than a change of the guest or the host. */
class FuseAttributeCacheTest extends FuseFixture {
    private static final int STEPS = 1500;
    private static final int USER = OUT_HEADER + 40 + 68;
    private static final String ATTRIBUTE = "user.colour";

    // The model of the file directory/name.
    private int user;
    private boolean hasAttribute;

    private long directory;
    private long node;

    @ParameterizedTest(name = "seed {0}")
    @ValueSource(longs = {1, 2})
    void randomChanges_areInTheNextReply(long seed) throws Exception {
        for (int i = 0; i < GuestCache.REQUESTS_BEFORE_LEASES; i++) {
            ok(STATFS, ROOT_ID);
        }
        directory = ok(MKDIR, ROOT_ID, 0755, 0, "directory").getLong();
        create();
        HostFolder host = closedLater(open(shared));
        Random random = new Random(seed);
        for (int step = 0; step < STEPS; step++) {
            change(random, host, step);
            directory = lookUp("directory");
            ByteBuffer found = ok(LOOKUP, directory, "name");
            node = found.getLong();
            assertThat(found.getInt(USER)).as("owner after step %d", step).isEqualTo(user);
            assertThat(errno(GETXATTR, node, 0, 0, ATTRIBUTE))
                    .as("attribute after step %d", step)
                    .isEqualTo(hasAttribute ? 0 : ENODATA);
            // Ends the suspension of leases, and any hold.
            clock.advance(2 * Leases.SUSPENSION_NANOS);
        }
    }

    private void create() throws Exception {
        ByteBuffer made = ok(CREATE, directory, O_RDWR, 0644, 0L, "name");
        node = made.getLong();
        ok(RELEASE, node, made.getLong(OUT_HEADER + ENTRY_OUT));
        user = 0;
        hasAttribute = false;
    }

    private void change(Random random, HostFolder host, int step) throws Exception {
        Path file = shared.resolve("directory/name");
        switch (random.nextInt(9)) {
            case 0 -> {
                user = random.nextInt(3);
                ok(SETATTR, node, SET_USER, 0, new byte[68], user, 0, 0);
            }
            case 1 -> {
                hasAttribute = !hasAttribute;
                if (hasAttribute) {
                    ok(SETXATTR, node, 1, 0, ATTRIBUTE, new byte[1]);
                } else {
                    ok(REMOVEXATTR, node, ATTRIBUTE);
                }
            }
            case 2 -> {
                ok(UNLINK, directory, "name");
                create();
            }
            case 3, 4 -> {
                try (Entry entry = host.find("directory/name")) {
                    changeAsHost(random, entry);
                }
            }
            case 5 -> {
                Files.createLink(temporary.resolve("link" + step), file);
                try (HostFolder outside = open(temporary);
                        Entry entry = outside.find("link" + step)) {
                    changeAsHost(random, entry);
                }
            }
            case 6 -> {
                Path other = Files.createFile(temporary.resolve("other"));
                Files.move(other, file, StandardCopyOption.ATOMIC_MOVE);
                user = 0;
                hasAttribute = false;
            }
            case 7 -> {
                Files.move(shared.resolve("directory"), shared.resolve("old" + step));
                Files.createFile(
                        Files.createDirectory(shared.resolve("directory")).resolve("name"));
                user = 0;
                hasAttribute = false;
            }
            default -> ok(SETATTR, node, SET_MODE, 0, new byte[60], 0640, 0, 0, 0, 0);
        }
    }

    private void changeAsHost(Random random, Entry file) {
        if (random.nextBoolean()) {
            user = random.nextInt(3);
            file.attribute(Notes.ATTRIBUTE, new Notes.Note(user, 0, 0, 0).toString());
        } else {
            hasAttribute = !hasAttribute;
            file.attribute(ATTRIBUTE, hasAttribute ? "red" : null);
        }
    }
}
