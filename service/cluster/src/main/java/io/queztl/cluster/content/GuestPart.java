package io.queztl.cluster.content;

/**
 * Something that guests boot and that a node keeps for all its VMs.
 *
 * @param name an image's reference, a flavour of the stock kernel, or a kernel's or firmware's name
 * @param digest of an image's manifest or a kernel's content; else empty
 */
public record GuestPart(Kind kind, String name, String digest) {
    /** The store that has a part. */
    public enum Kind {
        PULLED_IMAGE,
        OWN_IMAGE,
        STOCK_KERNEL,
        OWN_KERNEL,
        FIRMWARE
    }
}
