package io.queztl.e2e.operation;

import java.io.IOException;
import java.nio.file.Path;

/** An ext4 file system of a {@link Site}, which can be full and lose its power. */
final class Disk {
    /** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH: what is not on the device is lost. */
    private static final String SHUT_DOWN =
            "perl -e 'open D, shift or die; ioctl D, 0x8004587d, $f = pack \"L\", 2 or die $!'";

    private final Site site;
    private final Path mount;
    private boolean full;

    Disk(Site site, Path mount) {
        this.site = site;
        this.mount = mount;
    }

    void create() throws IOException, InterruptedException {
        site.shell("mkdir -p %s; mkfs.ext4 -qF -b 4096 -m 0 -N 16384 -J size=4 %<s.img 2G", mount);
        mount();
    }

    private void mount() throws IOException, InterruptedException {
        site.shell("mount -o loop,discard,noinit_itable %s.img %<s", mount);
    }

    boolean isFull() {
        return full;
    }

    /** Takes all free space but some bytes. */
    void fill(int spare) throws IOException, InterruptedException {
        full = true;
        site.shell(
                """
                fallocate -l %d %s/spare || true
                fallocate -l 2G %<s/filler || true
                rm -f %<s/spare
                """,
                spare, mount);
    }

    void free() throws IOException, InterruptedException {
        if (full) {
            site.shell("rm -f %s/filler; sync -f %<s", mount);
            full = false;
        }
    }

    /** Loses what was not synced. No process may use it. */
    void cutPower() throws IOException, InterruptedException {
        site.shell("%s %s; umount %<s", SHUT_DOWN, mount);
        mount();
        free();
    }
}
