package io.queztl.devices.virtio.fs9p;

import static io.queztl.devices.virtio.fs9p.NinePLayout.*;

import java.util.Random;

/** A client that says anything: requests that often mean something and sometimes nothing. */
final class HostileNineP {
    private final NinePClient client = new NinePClient();

    private static final int[] TYPES = {
        T_STATFS,
        T_OPEN,
        T_CREATE,
        T_SYMLINK,
        T_MKNOD,
        T_RENAME,
        T_READLINK,
        T_GETATTR,
        T_SETATTR,
        T_XATTRWALK,
        T_XATTRCREATE,
        T_READDIR,
        T_FSYNC,
        T_LOCK,
        T_GETLOCK,
        T_LINK,
        T_MKDIR,
        T_RENAMEAT,
        T_UNLINKAT,
        T_AUTH,
        T_ATTACH,
        T_FLUSH,
        T_WALK,
        T_WALK,
        T_WALK,
        T_WALK,
        T_READ,
        T_WRITE,
        T_CLUNK,
        T_REMOVE
    };

    private static String name(Random random) {
        return switch (random.nextInt(16)) {
            case 0 -> "..";
            case 1 -> ".";
            case 2 -> "../outside";
            case 3 -> "way-out";
            case 4 -> "";
            case 5 -> "/etc/passwd";
            case 6 -> "x".repeat(random.nextInt(400));
            case 7 -> "secret";
            case 8 -> "sub";
            case 9 -> "\0\u00ff\n";
            default -> "n" + random.nextInt(6);
        };
    }

    /** Any request, not always whole. */
    byte[] message(Random random) {
        int type = TYPES[random.nextInt(TYPES.length)];
        NinePClient m = client.begin(type).u32(random.nextInt(12));
        // Fields that mean something to most types; the rest is left to chance.
        switch (type) {
            case T_WALK -> {
                int count = random.nextInt(random.nextInt(20) == 0 ? 30 : 4);
                m = m.u32(random.nextInt(12)).u16(count);
                for (int i = 0; i < count; i++) {
                    m = m.text(name(random));
                }
            }
            case T_CREATE, T_MKNOD ->
                    m =
                            m.text(name(random))
                                    .u32(random.nextInt(04000))
                                    .u32(random.nextInt())
                                    .u32(0);
            case T_SYMLINK -> m = m.text(name(random)).text("../outside").u32(0);
            case T_MKDIR -> m = m.text(name(random)).u32(random.nextInt() | 0700).u32(0);
            case T_RENAMEAT -> m = m.text(name(random)).u32(random.nextInt(12)).text(name(random));
            case T_LINK, T_RENAME -> m = m.u32(random.nextInt(12)).text(name(random));
            case T_UNLINKAT -> m = m.text(name(random)).u32(random.nextInt(2) * REMOVE_DIRECTORY);
            case T_OPEN -> m = m.u32(random.nextInt(4) == 0 ? random.nextInt() : random.nextInt(3));
            case T_SETATTR -> {
                // No large files: they would fill the host's disk only by their names.
                m = m.u32(random.nextInt() & ~SET_SIZE).u32(random.nextInt() | 0700);
                m = m.u32(random.nextInt(2)).u32(random.nextInt(2)).u64(random.nextLong());
                m = m.u64(random.nextLong()).u64(random.nextInt()).u64(0).u64(random.nextInt());
            }
            case T_READ, T_READDIR ->
                    m = m.u64(random.nextInt(3) == 0 ? random.nextLong() : 0).u32(random.nextInt());
            case T_WRITE -> {
                byte[] data = new byte[random.nextInt(200)];
                random.nextBytes(data);
                int count = random.nextInt(8) == 0 ? random.nextInt() : data.length;
                m = m.u64(random.nextInt(1000)).u32(count).raw(data);
            }
            default -> {
                for (int n = random.nextInt(8); n > 0; n--) {
                    m = m.u32(random.nextInt(4) == 0 ? random.nextInt() : random.nextInt(12));
                }
            }
        }
        byte[] bytes = m.end();
        if (random.nextInt(10) == 0) {
            for (int n = 1 + random.nextInt(3); n > 0; n--) {
                bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
            }
            // Not the type of a session's begin: that would end all that is interesting.
            bytes[4] = (byte) (bytes[4] == T_VERSION ? T_WALK : bytes[4] & 0xfe);
        }
        return bytes;
    }
}
