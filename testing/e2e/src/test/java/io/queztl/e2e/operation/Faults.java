package io.queztl.e2e.operation;

import io.queztl.e2e.support.Tool;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** What happens to operators. It is all done from outside, and lasts until {@link Mend}. */
final class Faults {
    private Faults() {}

    /** Kills a daemon, which a service manager then starts again. */
    record KillDaemon() implements Step.Fault {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            Host host = session.host;
            if (host.isOn() && !host.disk.isFull()) {
                List<ProcessHandle> daemons = host.processes("--add-modules=io.queztl.daemon");
                daemons.forEach(ProcessHandle::destroyForcibly);
                daemons.forEach(each -> each.onExit().join());
                host.startDaemon();
                session.observer.recovery();
                session.outcomes.add("killed");
            }
        }
    }

    record KillVm(String vm) implements Step.Fault, Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            Host host = session.site.host(vm.node);
            Reply details = host.get(vm.path());
            if (details.body().has("pid") && details.text("node").equals(vm.node)) {
                Tool.result(host.command(List.of("sh", "-c", "kill -9 " + details.text("pid"))));
                session.outcomes.add("killed");
            }
        }
    }

    /** Switches one host of a cluster off. */
    record HostOff() implements Step.Fault {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            if (session.host.isOn()) {
                session.host.cutPower();
                session.outcomes.add("off");
            }
        }
    }

    /** Cuts the power of all hosts and file servers for a moment. */
    record PowerCut() implements Step.Fault {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            for (Host host : session.site.hosts) {
                if (host.isOn()) {
                    host.cutPower();
                }
            }
            for (Storage storage : session.site.storages.values()) {
                storage.cutPower();
            }
            for (Host host : session.site.hosts) {
                host.boot();
            }
            session.observer.recovery();
            session.outcomes.add("booted");
        }
    }

    /** Cuts a host off from the others, but not from the storage. */
    record Partition() implements Step.Fault {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            session.host.plug(false);
            session.outcomes.add("cut off");
        }
    }

    record WrongClock(int days) implements Step.Fault {
        @Override
        public void run(Session session) throws IOException {
            // Clocks.when must tell this offset from those of skipped time.
            session.host.setClock(Duration.ofDays(days).plusMinutes(30));
            session.outcomes.add("set");
        }
    }

    record FullDisk(int spareBytes) implements Step.Fault {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            session.host.disk.fill(spareBytes);
            session.outcomes.add("full");
        }
    }

    /** A fault of a place that has been used, and has no other. */
    interface OfPlace extends Step.Fault {
        @Override
        Place place();

        void run(Session session, Storage storage) throws IOException, InterruptedException;

        @Override
        default void run(Session session) throws IOException, InterruptedException {
            Storage storage = session.site.storage(place());
            if (storage.isWell() && session.model.shelf(place()).used) {
                run(session, storage);
                session.outcomes.add("done");
            }
        }
    }

    record FullPlace(Place place, int spareBytes) implements OfPlace {
        @Override
        public void run(Session session, Storage storage) throws IOException, InterruptedException {
            storage.fill(spareBytes);
        }
    }

    record Unmount(Place place) implements OfPlace {
        @Override
        public void run(Session session, Storage storage) throws IOException, InterruptedException {
            // A node that has never heard of the place would rightly create it.
            String path = "/v1/backups?place=" + storage.location();
            if (session.site.isCalm()
                    && session.site.hosts.stream().allMatch(host -> host.get(path).ok())) {
                storage.unmount();
            }
        }
    }

    /** Lets the storage hang, at most until a command has waited for it. */
    record Hang(Place place) implements OfPlace {
        @Override
        public void run(Session session, Storage storage) throws IOException {
            storage.hang();
        }
    }

    /**
     * Lets the storage deliver one file wrongly.
     *
     * @param file counted from the newest
     */
    record BadRead(Place place, int file, boolean truncated) implements OfPlace {
        @Override
        public void run(Session session, Storage storage) throws IOException, InterruptedException {
            session.model.shelf(place).suspect = true;
            storage.spoil(file, truncated);
        }
    }

    /** Ends all faults. */
    record Mend() implements Step.Fault {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            Site site = session.site;
            if (site.isCalm()
                    && !site.drained
                    && site.storages.values().stream().allMatch(Storage::isWell)
                    && site.hosts.stream().allMatch(host -> host.clockError().isZero())) {
                return;
            }
            for (Storage storage : site.storages.values()) {
                storage.mend();
            }
            for (Host host : site.hosts) {
                host.setClock(Duration.ZERO);
                host.plug(true);
                host.disk.free();
                if (!host.isOn()) {
                    host.boot();
                }
            }
            session.observer.recovery();
            for (Host host : site.drained ? site.hosts : List.<Host>of()) {
                String path = "/v1/nodes/" + host.name + "/undrain";
                Wait.until(Rest.LIMIT, () -> host.ask("POST", path, null).ok());
            }
            site.drained = false;
            session.outcomes.add("mended");
        }
    }

    /** Moves all clocks on, so that schedules are due and retentions see other days. */
    record Skip(int hours) implements Step {
        @Override
        public void run(Session session) throws IOException {
            session.site.clocks.skipped = session.site.clocks.skipped.plusHours(hours);
            for (Host host : session.site.hosts) {
                host.setClock(host.clockError());
            }
            session.outcomes.add("later");
        }
    }

    /** Gives a cluster that has a fault the time for a failover. */
    record Linger(int seconds) implements Step {
        @Override
        public void run(Session session) throws InterruptedException {
            if (!session.site.isWhole()
                    && session.model.existing().stream()
                            .anyMatch(vm -> vm.kind != null && vm.kind.failsOver())) {
                Thread.sleep(Duration.ofSeconds(seconds));
                session.outcomes.add("waited");
            }
        }
    }
}
