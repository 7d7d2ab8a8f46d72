package io.queztl.vmm.builder;

import io.queztl.devices.legacy.Cmos;
import io.queztl.devices.legacy.DebugConsole;
import io.queztl.devices.legacy.DebugExit;
import io.queztl.devices.legacy.FastA20;
import io.queztl.devices.legacy.HostDate;
import io.queztl.devices.legacy.Hpet;
import io.queztl.devices.legacy.I8042;
import io.queztl.devices.legacy.OutputBuffer;
import io.queztl.devices.legacy.Pit;
import io.queztl.devices.legacy.PostPort;
import io.queztl.devices.legacy.Serial;
import io.queztl.devices.power.AcpiPm;
import io.queztl.devices.power.GenerationId;
import io.queztl.vmm.boot.SpareMemory;
import io.queztl.vmm.config.BalloonConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.layout.Layout;
import java.io.OutputStream;

/** What every PC has at fixed places: timers, power management, serial ports and the like. */
final class Chipset {
    static final int SERIAL_PORTS = 2;
    private static final boolean PM_TIMER_32_BITS = false;

    private final Board board;

    Chipset(Board board) {
        this.board = board;
    }

    /** Whether there is a PS/2 keyboard. Firmware has no driver for that of VirtIO. */
    static boolean hasKeyboard(VmConfig config) {
        return config.firmware() != null && !config.devices(DisplayConfig.class).isEmpty();
    }

    /** Adds the timers, and the power management, which it returns: the clock's alarm wakes it. */
    AcpiPm addTimersAndPower() {
        Hpet hpet = board.parts.add("hpet", new Hpet(board.irqs::line, board.apics, board.timers));
        board.mmio.add(Layout.HPET, Hpet.WINDOW, hpet);
        Pit pit = board.parts.add("pit", new Pit(hpet.intervalTimerLine(), board.timers));
        board.ports.add(Layout.PIT_PORT, Pit.PORTS, pit);
        board.ports.add(Layout.PORT_B, 1, pit.systemControl());
        boolean hotplug = board.config.hasHotplug();
        long all = hotplug ? board.memory.bootBytes() : board.memory.ramBytes();
        long low = Math.min(board.memory.regions().getFirst().bytes(), all);
        Cmos cmos = new Cmos(hpet.realTimeClockLine(), board.timers, low, all - low);
        board.parts.add("cmos", cmos);
        board.ports.add(Layout.RTC_PORT, Cmos.PORTS, cmos);
        AcpiPm power = addPower();
        cmos.onAlarm(power::clockAlarm);
        board.ports.add(Layout.HOST_DATE_PORT, HostDate.PORTS, new HostDate(board.clock));
        if (hotplug) {
            board.hotSize = new HotSize(board, power, cmos);
        } else if (board.memory.bootBytes() < all
                || !board.config.devices(BalloonConfig.class).isEmpty()) {
            // A container whose limit is near the host's size has no spare memory, but a balloon.
            SpareMemory spare = new SpareMemory(board.memory);
            board.ports.add(Layout.SPARE_MEMORY_PORT, SpareMemory.PORTS, spare);
            board.atStart.add(spare::announcePlugged);
        }
        return power;
    }

    private AcpiPm addPower() {
        AcpiPm power =
                new AcpiPm(
                        board.irqs.line(Layout.SCI_IRQ),
                        board.timers,
                        PM_TIMER_32_BITS,
                        () -> board.end(new Outcome.PoweredOff()));
        // The tables name no command port: the machine is in ACPI mode from the start.
        power.command().write(0, 1, AcpiPm.ENABLE_COMMAND);
        board.parts.add("power", power);
        board.ports.add(Layout.PM_PORT, AcpiPm.PORTS, power);
        GenerationId generation = new GenerationId(() -> power.event(Layout.GENERATION_EVENT));
        board.mmio.add(Layout.GENERATION_ID, GenerationId.BYTES, generation);
        board.generation = generation;
        Runnable reset = () -> board.reset(new Outcome.Reset());
        boolean keyboard = hasKeyboard(board.config);
        I8042 i8042 = new I8042(board.irqs.line(Layout.KEYBOARD_IRQ), keyboard, reset);
        board.keyboard = keyboard ? i8042 : null;
        board.parts.add("i8042", i8042);
        board.ports.add(Layout.I8042_DATA_PORT, 1, i8042.data());
        board.ports.add(Layout.I8042_COMMAND_PORT, 1, i8042.command());
        board.ports.add(Layout.PORT_A, 1, board.parts.add("port-a", new FastA20(reset)));
        board.ports.add(Layout.POST_PORT, 1, board.parts.add("post", new PostPort()));
        if (board.config.debugExit()) {
            DebugExit exit = new DebugExit(status -> board.end(new Outcome.DebugExit(status)));
            board.ports.add(Layout.DEBUG_EXIT_PORT, DebugExit.PORTS, exit);
        }
        return power;
    }

    /**
     * Adds a serial port.
     *
     * @param out where it prints
     * @param always whether it receives although the guest has not set it up, as firmware expects
     */
    void addSerialPort(OutputStream out, boolean always) {
        int index = board.serialPorts.size();
        String name = "com" + (index + 1);
        OutputBuffer output = output(name, out);
        Serial port = new Serial(board.irqs.line(Layout.serialIrqs()[index]), output, board.timers);
        if (always) {
            port.receiveAlways();
        }
        board.parts.add(name, port);
        board.ports.add(Layout.serialPorts()[index], Serial.PORTS, port);
        board.serialPorts.add(port);
    }

    /** Adds a port whose bytes go to {@code out}. */
    void addDebugConsole(String name, int port, OutputStream out) {
        board.ports.add(port, 1, new DebugConsole(output(name, out)));
    }

    private OutputBuffer output(String name, OutputStream out) {
        OutputBuffer output = board.closer.add(new OutputBuffer(name, out));
        board.peripherals.outputs().add(output);
        return output;
    }
}
