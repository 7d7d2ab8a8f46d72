package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** What is known of a VM, also after its deletion. */
final class Vm {
    final String id;

    /** Null if no successful request has described it, so that its volumes are unknown. */
    final @Nullable Kind kind;

    /** Its volumes, by the tags under which its guest has them. */
    final Map<String, Mount> mounts = new TreeMap<>();

    /** The names that it may have now. */
    final Set<String> names = new TreeSet<>();

    /** As it was listed last. */
    String name;

    String node;
    String state = "created";

    /** Whether only an admin may change it. */
    boolean reserved;

    /** Whether it was created by a step, and so comes from no backup. */
    boolean original;

    /** Its published port, which is also in its alias; 0 for neither. */
    int port;

    Fate fate = Fate.STAYS;

    /** What a VM runs. */
    enum Kind {
        /** Three bytes of code, which start in a moment. */
        TINY,
        /** The same with {@code --ha}, and without volumes. */
        HA,
        /** The stock guest, which writes its volumes itself, and which operators may use. */
        LINUX,
        /** The stock guest with {@code --ha} and a disk volume, which only its guest writes. */
        DURABLE;

        boolean isLinux() {
            return this == LINUX || this == DURABLE;
        }

        boolean failsOver() {
            return this == HA || this == DURABLE;
        }
    }

    enum Fate {
        STAYS,
        /** A deletion has an unknown outcome. */
        MAY_GO,
        GONE
    }

    record Mount(Volume volume, Instant added) {}

    Vm(String id, String name, String node, @Nullable Kind kind) {
        this.id = id;
        this.name = name;
        this.node = node;
        this.kind = kind;
        mayBeCalled(name);
    }

    void mayBeCalled(String other) {
        names.add(other);
    }

    void isCalled(String other) {
        names.clear();
        mayBeCalled(other);
        name = other;
    }

    boolean isRunning() {
        return state.equals("running");
    }

    boolean isStopped() {
        return state.equals("created") || state.equals("ended");
    }

    /** Returns the role that may change it. */
    Role role() {
        return reserved ? Role.ADMIN : Role.OPERATOR;
    }

    String path() {
        return "/v1/vms/" + id;
    }

    @Override
    public String toString() {
        return "VM '%s' (%.8s)".formatted(name, id);
    }
}
