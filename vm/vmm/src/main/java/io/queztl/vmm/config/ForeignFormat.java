package io.queztl.vmm.config;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The disk formats of other hypervisors, which a VM cannot use before they are converted. */
public enum ForeignFormat {
    VMDK,
    VHDX,
    VDI;

    /** Returns the format that a file's name implies; null for none of these. */
    public static @Nullable ForeignFormat ofName(String name) {
        for (ForeignFormat each : values()) {
            if (name.toLowerCase(Locale.ROOT).endsWith("." + each.extension())) {
                return each;
            }
        }
        return null;
    }

    /** Returns its extension, which is also its name for qemu-img. */
    public String extension() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Returns the error message for a file that was given as a disk. */
    public String refusal(String file) {
        return "cannot use the %s disk %s; make a VM of it with 'queztl import', or convert it with 'qemu-img convert -O qcow2'."
                .formatted(this, file);
    }
}
