package io.queztl.devices.virtio;

/**
 * A chain that a device has read and answers later, as plain data that a snapshot can hold.
 *
 * @param id what its ring calls it
 * @param slots the descriptors that it takes in a packed ring
 * @param request the guest-physical address of its first readable byte
 * @param reply that of its first writable byte
 */
public record HeldChain(int id, int slots, long request, long reply) {
    /**
     * Notes a chain that nothing was written to.
     *
     * @throws MalformedRingException unless its last segment is all the room for the reply
     */
    public static HeldChain of(DescriptorChain chain) {
        int last = chain.segments() - 1;
        if (chain.segmentBytes(last) != chain.writable()) {
            throw new MalformedRingException("a scattered reply buffer for a blocking request");
        }
        chain.release();
        return new HeldChain(
                chain.id, chain.slots, chain.segmentAddress(0), chain.segmentAddress(last));
    }

    /**
     * Notes a chain whose reply may have several segments, and may be written already.
     *
     * @param replyBytes how much of the reply is yet to be written, at its start
     * @throws MalformedRingException unless its first writable segment has room for that
     */
    public static HeldChain aside(DescriptorChain chain, int replyBytes) {
        int first = chain.firstWritable();
        if (first == chain.segments() || chain.segmentBytes(first) < replyBytes) {
            throw new MalformedRingException("a scattered reply header for a blocking request");
        }
        chain.release();
        return new HeldChain(
                chain.id, chain.slots, chain.segmentAddress(0), chain.segmentAddress(first));
    }

    /**
     * Makes {@code chain} this one again, with room for a reply of so many bytes.
     *
     * @throws MalformedRingException if that is outside RAM
     */
    public void resume(DescriptorChain chain, int replyBytes) {
        chain.clear();
        chain.id = id;
        chain.slots = slots;
        chain.add(reply, replyBytes, true);
    }
}
