package io.queztl.devices.virtio.scsi;

import io.queztl.devices.virtio.DescriptorChain;
import io.queztl.devices.virtio.MalformedRingException;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.Virtqueue;
import io.queztl.images.disk.DiskImage;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.state.Snapshottable;
import java.nio.ByteBuffer;

/**
 * A SCSI host adapter (VirtIO 1.2, 5.6) with a CD-ROM drive as unit 0 of target 0. One thread runs
 * the commands in order, so a task management request never finds one to abort.
 */
public final class VirtioScsi extends VirtioDevice implements Snapshottable<VirtioScsiState> {
    /** PCI class: SCSI controller. */
    public static final int PCI_CLASS = 0x01_0000;

    private static final int DEVICE_ID = 8, CONFIG_BYTES = 36, QUEUE_SIZE = 128;
    private static final int CONTROL_QUEUE = 0, EVENT_QUEUE = 1;
    private static final int NUM_QUEUES = 0,
            SEG_MAX = 4,
            MAX_SECTORS = 8,
            CMD_PER_LUN = 12,
            EVENT_INFO_SIZE = 16,
            SENSE_SIZE = 20,
            CDB_SIZE = 24;

    /** The sizes that all known drivers use; the adapter ignores a request for others. */
    private static final int SENSE_BYTES = 96, CDB_BYTES = 32;

    private static final int CDB_OFFSET = 19, RESPONSE_BYTES = 12 + SENSE_BYTES;
    private static final int OK = 0, OVERRUN = 1, BAD_TARGET = 3;
    private static final int GOOD = 0, CHECK_CONDITION = 2;
    private static final int TASK_MANAGEMENT = 0;
    private static final byte[] NO_SENSE = {}, ZEROS = new byte[SENSE_BYTES];

    private final CdDrive drive;
    private final DescriptorChain chain;
    private final byte[] header = new byte[CDB_OFFSET];
    private final ByteBuffer cdb = ByteBuffer.allocate(CDB_BYTES);

    /**
     * Creates the adapter.
     *
     * @param image the disc, closed by its owner after this device
     */
    public VirtioScsi(String name, GuestMemory memory, DiskImage image) {
        super(name, DEVICE_ID, memory, CONFIG_BYTES, 1, QUEUE_SIZE, QUEUE_SIZE, QUEUE_SIZE);
        drive = new CdDrive(image);
        chain = new DescriptorChain(memory);
        setConfig(NUM_QUEUES, 4, 1);
        setConfig(SEG_MAX, 4, QUEUE_SIZE - 2);
        setConfig(MAX_SECTORS, 4, CdDrive.MAX_BYTES / 512);
        setConfig(CMD_PER_LUN, 4, QUEUE_SIZE);
        setConfig(EVENT_INFO_SIZE, 4, 16);
        setConfig(SENSE_SIZE, 4, SENSE_BYTES);
        setConfig(CDB_SIZE, 4, CDB_BYTES);
    }

    @Override
    protected long deviceFeatures() {
        return 0;
    }

    @Override
    protected void process(int queue, Virtqueue ring) {
        if (queue == EVENT_QUEUE) {
            return; // there are no events
        }
        do {
            ring.disableNotifications();
            while (ring.pop(chain)) {
                if (queue == CONTROL_QUEUE) {
                    control();
                } else {
                    command();
                }
                ring.push(chain, chain.written());
                complete(queue, ring);
            }
        } while (ring.enableNotifications());
    }

    private void control() {
        // A query for notifications has a mask of the supported ones before the response.
        chain.write(ZEROS, 0, chain.read32() == TASK_MANAGEMENT ? 1 : 5);
    }

    private void command() {
        if (chain.readable() < CDB_OFFSET + CDB_BYTES || chain.writable() < RESPONSE_BYTES) {
            throw new MalformedRingException("a SCSI command without header or response");
        }
        chain.read(header, 0, CDB_OFFSET);
        chain.read(cdb.array(), 0, CDB_BYTES);
        long room = chain.writable() - RESPONSE_BYTES;
        if (header[0] != 1 || header[1] != 0) {
            respond(BAD_TARGET, NO_SENSE, 0, room);
            return;
        }
        int unit = (header[2] & 0x3f) << 8 | header[3] & 0xff;
        try {
            int bytes = drive.run(cdb, unit);
            if (bytes > room) {
                respond(OVERRUN, NO_SENSE, 0, room);
            } else {
                respond(OK, NO_SENSE, bytes, room);
            }
        } catch (Sense.Failure e) {
            respond(OK, e.sense.data(), 0, room);
        }
    }

    private void respond(int response, byte[] sense, int bytes, long room) {
        chain.write32(sense.length);
        chain.write32((int) (room - bytes));
        chain.write16(0);
        chain.write8(sense.length == 0 ? GOOD : CHECK_CONDITION);
        chain.write8(response);
        chain.write(sense, 0, sense.length);
        chain.write(ZEROS, 0, SENSE_BYTES - sense.length);
        chain.write(drive.data, 0, bytes);
    }

    @Override
    public VirtioScsiState state() {
        return atRest(() -> new VirtioScsiState(commonState()));
    }

    @Override
    public void restore(VirtioScsiState state) {
        atRest(() -> {
            restoreCommon(state.common());
            return true;
        });
    }
}
