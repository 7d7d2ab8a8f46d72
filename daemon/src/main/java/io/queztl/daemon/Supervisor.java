package io.queztl.daemon;

import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.ServiceLoop;
import io.queztl.store.vm.Restarts;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmRun;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Starts VMs again that have ended and are to run. It looks at what is on the disk, so it does not
 * matter who has ended them, or whether anybody was here then.
 */
final class Supervisor {
    private static final int LOOK_MILLIS = 1000;
    private static final Duration FIRST_DELAY = Duration.ofMillis(100);
    private static final Duration LONGEST_DELAY = Duration.ofMinutes(1);

    /** Who has run for so long has not failed at its start. */
    private static final Duration GOOD = Duration.ofSeconds(10);

    private final VmStore store = VmStore.of(Home.current());
    private final StartQueue starts;
    private final ServiceLog log;
    private final Map<String, Duration> delays = new ConcurrentHashMap<>();
    private final Map<String, Thread> starting = new ConcurrentHashMap<>();

    /** The revisions of VMs that need nothing until they change, by id. Of the looking thread. */
    private Map<String, Object> dormant = Map.of();

    private boolean booting;
    private volatile boolean needed;

    Supervisor(StartQueue starts, ServiceLog log) {
        this.starts = starts;
        this.log = log;
    }

    /** Whether there are VMs to look after. */
    boolean needed() {
        return needed;
    }

    /**
     * Looks after them until the thread is interrupted.
     *
     * @param boot whether VMs that are to run always start now, also after a stop
     */
    void run(boolean boot) {
        booting = boot;
        ServiceLoop.run(
                "restarting VMs",
                log::say,
                () -> {
                    lookAtAll();
                    TimeUnit.MILLISECONDS.sleep(LOOK_MILLIS);
                    return true;
                });
    }

    private void lookAtAll() {
        boolean any = false;
        Map<String, Object> now = new HashMap<>();
        for (StoredVm vm : store.folders()) {
            Object revision = vm.revision();
            if (revision.equals(dormant.get(vm.id()))) {
                now.put(vm.id(), revision);
            } else if (look(vm, booting)) {
                any = true;
            } else if (vm.factsDamage() == null && vm.runDamage() == null) {
                // A read that has failed may succeed next time.
                now.put(vm.id(), revision);
            }
        }
        dormant = now;
        needed = any;
        booting = false;
    }

    /**
     * Starts a VM if it is due; returns whether it needs another look even if it does not change.
     */
    private boolean look(StoredVm vm, boolean all) {
        VmMetadata facts = vm.facts();
        if (facts.restart().equals(Restart.NO)) {
            return false;
        }
        boolean always = all && facts.restart().policy() == Restart.Policy.ALWAYS;
        if (vm.running() || starting.containsKey(vm.id())) {
            return true;
        }
        VmRun run = vm.run();
        if (run == null || run.status() == null) {
            return false;
        }
        boolean again =
                always || facts.restart().applies(run.status(), !facts.wanted(), run.failures());
        if (again) {
            Thread starter =
                    Thread.ofVirtual()
                            .name("queztl-restart-" + vm.title())
                            .unstarted(() -> start(vm, run, always));
            starting.put(vm.id(), starter);
            starter.start();
        }
        return again;
    }

    private void start(StoredVm unnamed, VmRun last, boolean always) {
        StoredVm vm = unnamed;
        Instant ended = last.ended();
        boolean good = ended != null && last.started().plus(GOOD).isBefore(ended);
        Duration delay = good ? FIRST_DELAY : delays.getOrDefault(vm.id(), FIRST_DELAY);
        Duration next = delay.multipliedBy(2);
        delays.put(vm.id(), next.compareTo(LONGEST_DELAY) > 0 ? LONGEST_DELAY : next);
        try {
            Thread.sleep(delay);
            vm = store.get(vm.id());
            // A stop during the delay counts.
            if (always || Restarts.pending(vm)) {
                Restarts.note(vm, last);
                starts.start(vm, line -> {});
            }
        } catch (CommandException e) {
            log.say(vm, "'%s' does not start again: %s".formatted(vm.title(), e.getMessage()));
        } catch (IOException | RuntimeException e) {
            log.say(vm, "'%s' does not start again: %s.".formatted(vm.title(), e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            starting.remove(vm.id());
        }
    }
}
