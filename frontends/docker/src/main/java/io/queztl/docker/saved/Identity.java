package io.queztl.docker.saved;

import io.queztl.docker.container.Container;
import io.queztl.docker.container.ReadyLabel;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** What a twin has that its copies do not, and that a server may tell its clients. */
enum Identity {
    NAME("learnt-name", TwinPlan.HOST_NAME, "host name", "set --hostname, or "),
    ADDRESS("learnt-address", "10.0.2.15", "address", "");

    /** With the value {@code false}, the user states that the server tells no client either. */
    private static final String LABEL = ReadyLabel.NAME + ".announces";

    private final String file;
    private final String text;
    private final String noun;
    private final String remedy;

    Identity(String file, String text, String noun, String remedy) {
        this.file = file;
        this.text = text;
        this.noun = noun;
        this.remedy = remedy;
    }

    /** The file of a snapshot that says where its server has this. */
    String file() {
        return file;
    }

    String text() {
        return text;
    }

    /** Refuses a snapshot whose server may send other containers to its twin. */
    static void requireUnknown(Container container, Path snapshot)
            throws UnsuitableException, IOException {
        if ("false".equals(container.labels().get(LABEL))) {
            return;
        }
        for (Identity each : values()) {
            Path place = snapshot.resolve(each.file);
            // The default network has no names.
            if (Files.exists(place)
                    && container.spec().networks().stream()
                            .anyMatch(in ->
                                    each == ADDRESS || !in.network().equals(Membership.DEFAULT))) {
                throw new UnsuitableException(
                        "it has its twin's %s in %s, by which no other container would reach it; %sadd the label %s=false if it tells no client"
                                .formatted(each.noun, Files.readString(place), each.remedy, LABEL));
            }
        }
    }
}
