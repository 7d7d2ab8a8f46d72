package io.queztl.devices.legacy;

import io.queztl.devices.screen.Picture;
import io.queztl.machine.bus.BusDevice;
import io.queztl.machine.state.Bytes;
import io.queztl.machine.state.Snapshottable;
import io.queztl.machine.time.Timers;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.Consumer;
import java.util.function.IntUnaryOperator;

/**
 * A plain VGA on the ISA bus, for what a BIOS guest shows before it has a driver for the GPU. Its
 * lock comes before that of the monitor.
 */
public final class Vga implements Snapshottable<VgaState> {
    /** The number of ports. */
    public static final int PORTS = VgaRegisters.PORTS;

    /** The size of the window of memory. */
    public static final int WINDOW = VgaMemory.WINDOW;

    /** How long after a change the next frame is drawn. */
    private static final long FRAME_NANOS = 50_000_000;

    private final VgaRegisters registers = new VgaRegisters();
    private final VgaMemory memory = new VgaMemory(registers);
    private final Consumer<Picture> monitor;
    private final Timers timers;
    private final Timers.Timer timer;
    private boolean frameDue;

    /**
     * @param monitor receives each new frame
     */
    @SuppressWarnings("this-escape") // the timer is not armed yet
    public Vga(Timers timers, Consumer<Picture> monitor) {
        this.timers = timers;
        this.monitor = monitor;
        timer = timers.timer(this::draw);
    }

    /** The ports from 0x3b0 on. */
    public BusDevice ports() {
        return new ByteWise(registers::read, registers::write);
    }

    /** The memory from 0xa0000 on. */
    public BusDevice window() {
        return new ByteWise(memory::read, memory::write);
    }

    private interface Writer {
        void write(int offset, int value);
    }

    /** Splits an access into bytes, as the ISA bus does. */
    private final class ByteWise implements BusDevice {
        private final IntUnaryOperator reader;
        private final Writer writer;

        ByteWise(IntUnaryOperator reader, Writer writer) {
            this.reader = reader;
            this.writer = writer;
        }

        @Override
        public long read(long offset, int size) {
            synchronized (Vga.this) {
                long value = 0;
                for (int i = 0; i < size; i++) {
                    value |= (long) reader.applyAsInt((int) offset + i) << 8 * i;
                }
                return value;
            }
        }

        @Override
        public void write(long offset, int size, long value) {
            synchronized (Vga.this) {
                for (int i = 0; i < size; i++) {
                    writer.write((int) offset + i, (int) (value >>> 8 * i) & 0xff);
                }
                if (!frameDue) {
                    frameDue = true;
                    timer.arm(timers.clock().nanos() + FRAME_NANOS);
                }
            }
        }
    }

    private synchronized void draw() {
        frameDue = false;
        if (VgaPicture.of(registers, memory.words) instanceof Picture picture) {
            monitor.accept(picture);
        }
    }

    @Override
    public synchronized VgaState state() {
        ByteBuffer planes = ByteBuffer.allocate(4 * VgaMemory.WORDS).order(ByteOrder.LITTLE_ENDIAN);
        planes.asIntBuffer().put(memory.words);
        return new VgaState(Bytes.of(registers.all), Bytes.of(planes.array()), memory.latch);
    }

    @Override
    public synchronized void restore(VgaState state) {
        ByteBuffer.wrap(state.registers().toArray()).get(registers.all);
        ByteBuffer.wrap(state.memory().toArray())
                .order(ByteOrder.LITTLE_ENDIAN)
                .asIntBuffer()
                .get(memory.words);
        memory.latch = state.latch();
        timer.disarm();
        draw();
    }
}
