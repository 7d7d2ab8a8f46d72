package io.queztl.guests.kernel;

import io.queztl.guests.Resource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Set;

/**
 * A kernel configuration fragment, stored as a resource next to this class. Options that no
 * fragment enables are off; if two fragments conflict, the later one wins.
 */
public enum Fragment {
    /** Options that every program relies on. */
    BASE,
    /** The devices of a VM. */
    VIRTIO,
    /** For container engines and systemd. */
    CONTAINERS,
    /** A screen and sound. */
    GRAPHICS,
    /** For nodes of a cluster. */
    CLUSTER,
    /** For guests with NUMA nodes and many vCPUs. */
    NUMA,
    /** For debugging the kernel. */
    DEBUG,
    /** Replaces {@link #CONTAINERS}, and also drops what a single program does not need. */
    TINY;

    /**
     * Returns the fragments of a kernel.
     *
     * @param requested requested in addition to the default ones
     */
    public static Set<Fragment> with(Collection<Fragment> requested) {
        Set<Fragment> all = EnumSet.of(BASE, VIRTIO);
        if (!requested.contains(TINY)) {
            all.add(CONTAINERS);
        }
        all.addAll(requested);
        return all;
    }

    /** Adds this fragment's options to a configuration. */
    void addTo(KernelConfig config) {
        config.add(text(), this + ".config");
    }

    /** Options and comments. */
    public String text() {
        String file = this + ".config";
        try {
            return new String(Resource.read(Fragment.class, file), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The name that users type. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
