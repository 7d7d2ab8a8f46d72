package io.queztl.devices.vfio;

import io.queztl.devices.pci.Msix;
import io.queztl.devices.pci.PciDevice;
import io.queztl.devices.vfio.HostDevice.Interrupt;
import io.queztl.linux.EventCounter;
import io.queztl.linux.EventDispatcher;
import io.queztl.linux.LinuxException;
import io.queztl.machine.irq.MsiSink;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the host device on the kind of interrupt that the guest has enabled, and forwards each one
 * from its eventfd on a thread of its own. Under KVM the kernel forwards unmasked messages itself.
 *
 * <p>Lock order: this, the {@link PciDevice}, the interrupt controllers.
 */
final class AssignedInterrupts implements AutoCloseable {
    /** The host's vectors are scarce, and adding one means disabling all for a moment. */
    private static final int FIRST_VECTORS = 16;

    private final HostDevice host;
    private final PciDevice pci;
    private final @Nullable Msi msi;
    private final @Nullable Msix msix;
    private final Consumer<String> warnings;
    private final MsiSink sink;
    private final EventDispatcher dispatcher;
    private final boolean hasPin;

    // guarded by this
    private final Map<Interrupt, List<EventCounter>> counters = new EnumMap<>(Interrupt.class);

    /** What the guest has enabled, and how many vectors it needs; null for nothing. */
    private @Nullable Interrupt kind;

    private int needed;

    /** How many vectors of that kind the host provides. */
    private int connected;

    /** The MSI-X vectors up to the highest that the guest has unmasked. */
    private int usedVectors = 1;

    /** The counters that the kernel forwards, with their messages. */
    private final Map<EventCounter, MsiSink.Message> direct = new HashMap<>();

    private boolean pinAsserted;
    private boolean warned;

    /**
     * @throws LinuxException if this process has no descriptor left
     */
    AssignedInterrupts(
            HostDevice host,
            PciDevice pci,
            @Nullable Msi msi,
            @Nullable Msix msix,
            MsiSink sink,
            Consumer<String> warnings) {
        this.sink = sink;
        this.host = host;
        this.pci = pci;
        this.msi = msi;
        this.msix = msix;
        this.warnings = warnings;
        hasPin = host.vectors(Interrupt.INTX) > 0;
        dispatcher = new EventDispatcher("queztl-vfio");
    }

    /** Connects the host's notifications, and the pin. */
    synchronized void start() {
        for (Interrupt notice : List.of(Interrupt.ERROR, Interrupt.REQUEST)) {
            boolean _ = host.vectors(notice) > 0 && connect(notice, 1);
        }
        follow();
    }

    /** The guest has written the entry of an MSI-X vector. */
    synchronized void written(int vector) {
        if (vector >= usedVectors && !Objects.requireNonNull(msix).isMasked(vector)) {
            usedVectors = vector + 1;
            follow();
        } else if (vector < connected) {
            route(vector);
        }
    }

    /** Adapts the host device to the emulated capabilities. */
    synchronized void follow() {
        if (msix != null && msix.enabled()) {
            followMsix(msix);
        } else {
            followMsiOrPin();
        }
        for (int vector = 0; vector < connected; vector++) {
            route(vector);
        }
    }

    private void route(int vector) {
        route(
                Objects.requireNonNull(counters.get(kind)).get(vector),
                switch (kind) {
                    case MSIX -> Objects.requireNonNull(msix).message(vector);
                    case MSI -> Objects.requireNonNull(msi).message(vector);
                    case null, default -> null;
                });
    }

    /** An interrupt that comes during the change stays in the counter for its next reader. */
    private void route(EventCounter counter, MsiSink.@Nullable Message message) {
        if (Objects.equals(direct.get(counter), message)) {
            return;
        }
        if (direct.remove(counter) != null) {
            sink.disconnect(counter);
        }
        if (message != null && sink.connect(counter, message)) {
            direct.put(counter, message);
        }
        dispatcher.mute(counter, direct.containsKey(counter));
    }

    private void followMsiOrPin() {
        int vectors = msi == null ? 0 : msi.enabledVectors();
        Interrupt wanted = vectors > 0 ? Interrupt.MSI : hasPin ? Interrupt.INTX : null;
        int count = Math.max(vectors, 1);
        if (wanted != kind || count != needed) {
            switchTo(wanted, count, count);
        }
    }

    private void followMsix(Msix table) {
        int before = kind == Interrupt.MSIX ? needed : 0;
        if (usedVectors == before || before > 0 && usedVectors <= connected) {
            needed = usedVectors;
            return;
        }
        int ample = Math.max(FIRST_VECTORS, Integer.highestOneBit(usedVectors) << 1);
        switchTo(Interrupt.MSIX, usedVectors, Math.min(ample, table.vectors()));
        // An interrupt is lost while the vectors are replaced; drivers tolerate a spurious one.
        for (int vector = 0; vector < before; vector++) {
            table.raise(vector);
        }
    }

    private void switchTo(@Nullable Interrupt wanted, int least, int ample) {
        disconnect();
        kind = wanted;
        needed = least;
        if (wanted == null) {
            return;
        }
        connected = connect(wanted, ample) ? ample : connect(wanted, least) ? least : 0;
        if (connected == 0 && !warned) {
            warned = true;
            warnings.accept(
                    "device %s gets no interrupts: the host cannot provide %d of kind %s; see the host's 'dmesg' and 'ulimit -n'"
                            .formatted(host.address(), least, wanted));
        }
    }

    private boolean connect(Interrupt wanted, int count) {
        List<EventCounter> all = counters.computeIfAbsent(wanted, _ -> new ArrayList<>());
        try {
            while (all.size() < count) {
                int vector = all.size();
                all.add(dispatcher.add(() -> fired(wanted, vector)));
            }
        } catch (LinuxException e) {
            return false; // this process has no descriptor left
        }
        return host.connect(wanted, all.subList(0, count));
    }

    private void disconnect() {
        List.copyOf(direct.keySet()).forEach(counter -> route(counter, null));
        if (kind != null && connected > 0) {
            host.disconnect(kind);
        }
        kind = null;
        connected = 0;
        pinAsserted = false;
        pci.intx(false);
    }

    private void fired(Interrupt source, int vector) {
        switch (source) {
            case INTX -> assertPin();
            case MSI -> Objects.requireNonNull(msi).raise(vector);
            case MSIX -> Objects.requireNonNull(msix).raise(vector);
            case ERROR ->
                    warnings.accept(
                            "the host reports an uncorrectable error of device %s; see the host's 'dmesg'"
                                    .formatted(host.address()));
            case REQUEST ->
                    warnings.accept(
                            "the host waits to unbind device %s; stop the VM to release it"
                                    .formatted(host.address()));
        }
    }

    private synchronized void assertPin() {
        if (kind == Interrupt.INTX) {
            pinAsserted = true;
            pci.intx(true);
        }
    }

    /**
     * The host does not report that the pin was released, so it is sampled again after each EOI.
     */
    synchronized void resamplePin() {
        if (pinAsserted) {
            pinAsserted = false;
            pci.intx(false);
            host.unmaskPin();
        }
    }

    /** Disables the device's interrupts until the next {@link #follow}. */
    synchronized void stop() {
        disconnect();
        usedVectors = 1;
    }

    @Override
    public void close() {
        stop();
        dispatcher.close();
    }
}
