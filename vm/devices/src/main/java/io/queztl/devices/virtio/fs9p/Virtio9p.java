package io.queztl.devices.virtio.fs9p;

import io.queztl.devices.share.DefaultOwner;
import io.queztl.devices.share.RetryTimer;
import io.queztl.devices.share.Share;
import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.MalformedRingException;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.Virtqueue;
import io.queztl.images.disk.ScatterList;
import io.queztl.linux.HostFolder;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Snapshottable;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;

/**
 * A folder of the host for the guest: 9P over VirtIO (device type 9, which VirtIO 1.2 reserves in
 * section 5; the layout is Linux's {@code virtio_9p.h}). A request is one chain: the message, and
 * room for the answer. {@link NinePServer} is what is behind it.
 */
public final class Virtio9p extends VirtioDevice implements Snapshottable<Virtio9pState> {
    /** VirtIO device type. */
    public static final int DEVICE_ID = 9;

    /** PCI class: other mass storage controller. */
    public static final int PCI_CLASS = 0x01_8000;

    /** The longest tag, in bytes. */
    public static final int MAX_TAG = 31;

    private static final int QUEUE_SIZE = 128;
    private static final long F_MOUNT_TAG = 1;

    private final Share share;
    private final NinePServer server;
    private final RetryTimer retry;
    private final DescriptorChain chain;
    private final ScatterList list;
    private volatile boolean busy;

    /**
     * @param name for threads and messages
     * @param folder the shared folder, closed by its owner after this device
     * @param tag the guest's mount tag, at most {@link #MAX_TAG} ASCII characters
     * @param readOnly whether everything that changes a file is refused
     * @param owner the owner that the guest sees for files of the user who runs the VM
     * @param ownerGroup the group that the guest sees for those files
     */
    public Virtio9p(
            String name,
            GuestMemory memory,
            HostFolder folder,
            String tag,
            boolean readOnly,
            int owner,
            int ownerGroup) {
        this(
                name,
                memory,
                new Share(
                        folder,
                        readOnly,
                        new DefaultOwner(owner, ownerGroup, false),
                        false,
                        line -> {}),
                tag);
    }

    /** Creates the device for a share, which the device closes. */
    public Virtio9p(String name, GuestMemory memory, Share share, String tag) {
        super(name, DEVICE_ID, memory, 2 + tag.length(), 1, QUEUE_SIZE);
        this.share = share;
        server = new NinePServer(share);
        retry = new RetryTimer(name, () -> kick(0));
        chain = new DescriptorChain(memory);
        list = new ScatterList(memory.ram());
        byte[] ascii = tag.getBytes(StandardCharsets.US_ASCII);
        setConfig(0, 2, ascii.length);
        for (int i = 0; i < ascii.length; i++) {
            setConfig(2 + i, 1, ascii[i]);
        }
    }

    @Override
    protected long deviceFeatures() {
        return F_MOUNT_TAG;
    }

    @Override
    protected void process(int queue, Virtqueue ring) {
        if (ring.waiting() && !share.mayServe()) {
            retry.schedule();
            return;
        }
        do {
            ring.disableNotifications();
            while (ring.pop(chain)) {
                boolean answered;
                try {
                    busy = true;
                    answered = unlocked(queue, () -> server.serve(chain, list) ? 1 : 0) == 1;
                    busy = false;
                } catch (IOException e) {
                    throw new IllegalStateException(e); // the server throws none
                }
                if (!answered) {
                    throw new MalformedRingException("a request without room for its reply");
                }
                ring.push(chain, chain.written());
                complete(queue, ring);
            }
        } while (ring.enableNotifications());
    }

    @Override
    protected void deviceReset() {
        server.reset();
    }

    /** A copy of its state. */
    @Override
    public Virtio9pState state() {
        return atRest(() ->
                new Virtio9pState(
                        commonState(), server.messageSize(), server.state(), server.locks()));
    }

    /** Replaces its state; files that are not there any more are stale for the guest. */
    @Override
    public void restore(Virtio9pState state) {
        atRest(() -> {
            restoreCommon(state.common());
            share.restoreFilling(state.messageSize() == 0);
            server.restore(
                    state.messageSize(),
                    state.fids(),
                    Objects.requireNonNullElse(state.locks(), List.of()));
            return true;
        });
    }

    @Override
    public void close() {
        super.close();
        retry.close();
        // A request that hangs on the host keeps its files, so that close does not block forever.
        if (!busy) {
            server.reset();
            share.close();
        }
    }
}
