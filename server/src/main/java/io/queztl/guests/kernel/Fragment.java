package io.queztl.guests.kernel;

import io.queztl.base.Resource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Set;

/**
 * A part of a kernel's configuration, in a file of its own beside this class. What none of them
 * switches on is off, and where two disagree the later one counts.
 */
public enum Fragment {
    /** What every program relies on. */
    BASE,
    /** The devices of a VM. */
    VIRTIO,
    /** For container engines and systemd. */
    CONTAINERS,
    /** A screen and sound. */
    GRAPHICS,
    /** For nodes of a cluster. */
    CLUSTER,
    /** To look into the kernel. */
    DEBUG,
    /** In place of {@link #CONTAINERS}: what one program can do without goes, too. */
    TINY;

    /**
     * What a kernel is made of.
     *
     * @param wanted beyond the usual ones
     */
    public static Set<Fragment> with(Collection<Fragment> wanted) {
        Set<Fragment> all = EnumSet.of(BASE, VIRTIO);
        if (!wanted.contains(TINY)) {
            all.add(CONTAINERS);
        }
        all.addAll(wanted);
        return all;
    }

    /** Adds what it says to a configuration. */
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

    /** Its name, as users type it. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
