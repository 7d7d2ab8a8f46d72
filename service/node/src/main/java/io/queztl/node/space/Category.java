package io.queztl.node.space;

import java.util.Locale;

/** The kinds of what a node stores. A kind comes before those whose items it may need. */
public enum Category {
    VMS(Loss.DATA, "VMs with their disks and logs"),
    SNAPSHOTS(Loss.DATA, "snapshots"),
    VOLUMES(Loss.DATA, "volumes"),
    DISKS(Loss.DATA, "disks of --persist"),
    KERNELS(Loss.DATA, "kernels that were built or added"),
    OWN_IMAGES(Loss.DATA, "images that were built, loaded or tagged"),
    IMAGES(Loss.TIME, "pulled images"),
    DEBIAN(Loss.TIME, "the Debian image"),
    DISTROS(Loss.TIME, "cloud images of distributions"),
    STOCK(Loss.TIME, "stock kernels and firmware"),
    WARM(Loss.TIME, "booted guests for warm starts"),
    READY(Loss.TIME, "ready snapshots of containers"),
    STEPS(Loss.TIME, "steps of image builds"),
    KERNEL_BUILDS(Loss.TIME, "sources and objects of kernel builds"),
    AOT(Loss.TIME, "the JVM's caches"),
    LOGS(Loss.DATA, "logs of VMs that were run with -d --rm"),
    TEMPORARY(Loss.TIME, "leftovers of killed commands and unfinished pulls"),
    CLUSTER(Loss.NEVER, "the cluster's state, checkpoints and copies set aside"),
    OTHER(Loss.NEVER, "settings, locks and files of running commands");

    /** What a user loses when an item is deleted. */
    public enum Loss {
        /** It cannot be made again. */
        DATA,
        /** It is downloaded or made again when it is needed. */
        TIME,
        /** Such items are never pruned. */
        NEVER
    }

    private final Loss loss;
    private final String description;

    Category(Loss loss, String description) {
        this.loss = loss;
        this.description = description;
    }

    /** Returns what a user loses with an item. */
    public Loss loss() {
        return loss;
    }

    /** Returns a few words for users. */
    public String description() {
        return description;
    }

    /** Returns its name on the command line. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
