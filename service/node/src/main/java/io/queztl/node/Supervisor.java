package io.queztl.node;

import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.process.ServiceLoop;
import io.queztl.linux.Log;
import io.queztl.store.vm.Restarts;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmRun;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Applies restart policies. It works from the VMs' files, so it does not matter which process ended
 * a VM, or whether a supervisor was running at that time.
 */
public final class Supervisor {
    private static final int SCAN_MILLIS = 1000;
    private static final Duration FIRST_DELAY = Duration.ofMillis(100);
    private static final Duration LONGEST_DELAY = Duration.ofMinutes(1);

    /** A run that lasted this long did not fail at its start, and resets the delay. */
    private static final Duration STABLE_RUN = Duration.ofSeconds(10);

    private final LocalNode node;
    private final BiConsumer<@Nullable StoredVm, String> log;
    private final Predicate<String> supervised;
    private final Map<String, Duration> delays = new ConcurrentHashMap<>();
    private final Set<String> restarting = ConcurrentHashMap.newKeySet();

    /** The revisions of the VMs that need nothing until they change, by id; scan thread only. */
    private Map<String, Object> dormant = Map.of();

    /** The VMs that have not been looked at since the boot; scan thread only. */
    private final Set<String> booting = new HashSet<>();

    /** The VMs whose wait for the cluster has been logged; scan thread only. */
    private final Set<String> announced = new HashSet<>();

    private boolean firstScan;
    private final long created = System.nanoTime();
    private volatile boolean needed;

    /**
     * Creates a supervisor for all VMs of a node.
     *
     * @param log receives error messages, each with the VM that it concerns or null
     */
    public Supervisor(LocalNode node, BiConsumer<@Nullable StoredVm, String> log) {
        this(node, log, id -> true);
    }

    /** Creates a supervisor for the VMs whose ids a predicate accepts. */
    public Supervisor(
            LocalNode node,
            BiConsumer<@Nullable StoredVm, String> log,
            Predicate<String> supervised) {
        this.node = node;
        this.log = log;
        this.supervised = supervised;
    }

    /** Writes a message of a supervisor to the log of this process, and to the VM's events. */
    public static void warn(@Nullable StoredVm vm, String message) {
        Log.warn(Supervisor.class, vm, message);
    }

    /** Returns whether a VM with a restart policy is running or about to be restarted. */
    public boolean needed() {
        return needed;
    }

    /**
     * Supervises until the thread is interrupted.
     *
     * @param boot first start the VMs whose policy is {@code always}, even if they were stopped
     */
    public void run(boolean boot) {
        firstScan = boot;
        ServiceLoop.run(
                "restarting VMs",
                message -> log.accept(null, message),
                () -> {
                    scan();
                    TimeUnit.MILLISECONDS.sleep(SCAN_MILLIS);
                    return true;
                });
    }

    private void scan() {
        boolean any = false;
        Map<String, Object> stillDormant = new HashMap<>();
        for (StoredVm vm : node.store().folders()) {
            if (!supervised.test(vm.id())) {
                continue;
            }
            if (firstScan) {
                booting.add(vm.id());
            }
            Object revision = vm.revision();
            if (revision.equals(dormant.get(vm.id()))) {
                stillDormant.put(vm.id(), revision);
            } else if (restartIfDue(vm)) {
                any = true;
            } else if (vm.metadataDamage() == null && vm.runDamage() == null) {
                // Damaged VMs are not dormant: a read that failed may succeed next time.
                stillDormant.put(vm.id(), revision);
            }
        }
        dormant = stillDormant;
        needed = any;
        firstScan = false;
    }

    /** Returns whether the VM needs another look even if its metadata does not change. */
    private boolean restartIfDue(StoredVm vm) {
        boolean boot = booting.remove(vm.id());
        VmMetadata metadata = vm.metadata();
        if (metadata.restart().equals(Restart.NO)) {
            return false;
        }
        // A migration changes the place, but not the metadata.
        if (vm.running() || restarting.contains(vm.id()) || !vm.isHere()) {
            return true;
        }
        VmRun run = vm.run();
        if (run == null || run.status() == null) {
            return false;
        }
        boolean always = boot && metadata.restart().policy() == Restart.Policy.ALWAYS;
        boolean due =
                always
                        || metadata.restart()
                                .applies(run.status(), !metadata.wanted(), run.failures());
        if (due && !isCleared(vm)) {
            if (boot) {
                booting.add(vm.id());
            }
        } else if (due) {
            restarting.add(vm.id());
            Thread.ofVirtual()
                    .name("queztl-restart-" + vm.title())
                    .start(() -> restart(vm, run, always));
        }
        return due;
    }

    /** Without a quorum, a VM that the cluster is not known to have a record of starts late. */
    private boolean isCleared(StoredVm vm) {
        StartGate gate = new StartGate(node.home());
        boolean overdue = System.nanoTime() - created > StartGate.PATIENCE.toNanos();
        if (gate.isOpen(vm) || overdue && !gate.isWithheld(vm)) {
            announced.remove(vm.id());
            return true;
        }
        if (overdue && announced.add(vm.id())) {
            log.accept(
                    vm,
                    "VM %s is restarted once the cluster has confirmed that it belongs here; see 'queztl cluster status'."
                            .formatted(vm.title()));
        }
        return false;
    }

    private void restart(StoredVm unnamed, VmRun last, boolean always) {
        StoredVm vm = unnamed;
        Instant ended = last.ended();
        boolean stable = ended != null && last.started().plus(STABLE_RUN).isBefore(ended);
        Duration delay = stable ? FIRST_DELAY : delays.getOrDefault(vm.id(), FIRST_DELAY);
        Duration next = delay.multipliedBy(2);
        delays.put(vm.id(), next.compareTo(LONGEST_DELAY) > 0 ? LONGEST_DELAY : next);
        try {
            Thread.sleep(delay);
            vm = node.store().get(vm.id());
            // A stop during the delay, or while the start is queued, cancels the restart.
            node.startIf(
                    vm,
                    current -> {
                        boolean due = always || Restarts.pending(current);
                        if (due) {
                            Restarts.note(current, last);
                        }
                        return due;
                    },
                    line -> {});
        } catch (CommandException e) {
            log.accept(vm, "cannot restart VM '%s': %s".formatted(vm.title(), e.getMessage()));
        } catch (IOException | RuntimeException e) {
            log.accept(vm, "cannot restart VM '%s': %s.".formatted(vm.title(), e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            restarting.remove(vm.id());
        }
    }
}
