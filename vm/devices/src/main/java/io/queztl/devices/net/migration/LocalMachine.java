package io.queztl.devices.net.migration;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;

/** Identifies this kernel and network namespace: processes with the same identity share ports. */
final class LocalMachine {
    static final String IDENTITY = identify();

    private LocalMachine() {}

    private static String identify() {
        try {
            return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip()
                    + " "
                    + Files.readSymbolicLink(Path.of("/proc/self/ns/net"));
        } catch (IOException e) {
            return UUID.randomUUID().toString();
        }
    }
}
