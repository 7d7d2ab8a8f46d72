package io.queztl.vmm.migration;

import io.queztl.devices.power.GenerationId;
import io.queztl.vmm.builder.MigrationAccess;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.migration.FrameStream.Frame;
import io.queztl.vmm.snapshot.MachineState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Applies the frames from the start of pre-copy to the final state to the target's machine. */
final class TargetTransfer implements AutoCloseable {
    private final VirtualMachine machine;
    private final MigrationAccess access;
    private final MigrationOffer offer;
    private final FrameStream stream;
    private final TargetExtensions extensions;
    private final Consumer<MigrationStep> steps;
    private final @Nullable AbsentPages absent;
    private final DiskReceiver disks;
    private final MemoryReceiver memory;
    private final StateReceiver states;
    private final Background translator = new Background("queztl-migration-translator");
    private boolean hotCodeSeen;
    private boolean roundSeen;
    private boolean absentSeen;

    /**
     * @param absent null without post-copy
     */
    TargetTransfer(
            VirtualMachine machine,
            MigrationOffer offer,
            FrameStream stream,
            TargetExtensions extensions,
            Consumer<MigrationStep> steps,
            @Nullable AbsentPages absent)
            throws IOException {
        this.machine = machine;
        access = machine.migration();
        this.offer = offer;
        this.stream = stream;
        this.extensions = extensions;
        this.steps = steps;
        this.absent = absent;
        disks = new DiskReceiver(access.disks(), offer.disks());
        memory = new MemoryReceiver(access.memory());
        states = new StateReceiver(access, offer.parts());
    }

    /**
     * Receives until the final state is restored and the disks are durable.
     *
     * @return whether the user has paused the VM
     */
    boolean receive() throws IOException {
        Frame frame;
        while ((frame = stream.read()).type() != FrameType.FINAL_STATE) {
            if (machine.ended()) {
                throw stopped();
            }
            apply(frame);
        }
        if (offer.restarts() && access.powerOn() == null) {
            throw MigrationException.malformed("the power-on state is missing");
        }
        ByteBuffer payload = frame.payload();
        translator.await();
        extensions.end(ExtensionPhase.DOWNTIME);
        if (absent != null) {
            absent.activate();
        }
        states.restore(payload);
        int flags = payload.get();
        if ((flags & ~1) != 0) {
            throw MigrationException.malformed("the final state has unknown flags");
        }
        byte[] generation = frame.rest();
        if (generation.length != 0 && generation.length != GenerationId.BYTES) {
            throw MigrationException.malformed(
                    "the generation ID has %d bytes".formatted(generation.length));
        }
        access.generation().value(generation);
        if (!offer.sameHost()) {
            access.attachVariables();
        }
        disks.flush();
        return flags == 1;
    }

    static MigrationException stopped() {
        return new MigrationException("the VM was stopped at the target");
    }

    private void apply(Frame frame) throws IOException {
        ByteBuffer payload = frame.payload();
        FrameType type = frame.type();
        if (absentSeen
                && type != FrameType.ABSENT_PAGES
                && type != FrameType.PART
                && type != FrameType.EXTENSION) {
            throw type.unexpected();
        }
        switch (type) {
            case PAGES -> memory.pages(payload);
            case ZERO_PAGES -> memory.zeroPages(payload);
            case DISK_DATA -> disks.data(payload);
            case DISK_ZEROES -> disks.zeroes(payload);
            case DISK_FLUSH -> disks.startFlush();
            case PART -> states.part(payload);
            case EXTENSION -> extensions.receive(frame);
            case POWER_ON_PAGES, POWER_ON -> powerOn(frame);
            case REHEARSAL -> {
                translator.await();
                states.rehearse(payload);
            }
            case HOT_CODE -> translate(payload);
            case ROUND_END -> endRound();
            case ABSENT_PAGES -> {
                if (absent == null) {
                    throw type.unexpected();
                }
                translator.await();
                absentSeen = true;
                absent.mark(payload);
            }
            default -> throw type.unexpected();
        }
    }

    private void powerOn(Frame frame) throws IOException {
        if (!offer.restarts() || access.powerOn() != null || hotCodeSeen) {
            throw frame.type().unexpected();
        }
        if (frame.type() == FrameType.POWER_ON_PAGES) {
            memory.powerOnPages(frame.payload());
        } else {
            // An invalid state shows now, and not when the guest resets the machine.
            MachineState state = states.restore(frame.payload());
            access.powerOn(new MigrationAccess.PowerOnState(state, memory.takePowerOn()));
        }
    }

    private void translate(ByteBuffer payload) throws IOException {
        if (hotCodeSeen || payload.remaining() % (2 * Long.BYTES) != 0) {
            throw FrameType.HOT_CODE.unexpected();
        }
        hotCodeSeen = true;
        long[] list = new long[payload.remaining() / Long.BYTES];
        payload.asLongBuffer().get(list);
        translator.start(() -> access.cpus().translateAhead(list));
    }

    private void endRound() throws IOException {
        extensions.end(ExtensionPhase.ROUND);
        disks.flush();
        translator.await();
        if (!roundSeen) {
            roundSeen = true;
            steps.accept(MigrationStep.TARGET_PRE_COPY);
        }
        stream.signal(FrameType.ROUND_DONE);
    }

    /** Waits for the background work, so that the machine can be closed. */
    @Override
    public void close() {
        translator.finish();
        disks.close();
        memory.close();
    }
}
