package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BinaryOperator;

/** What operators do with VMs. */
final class VmSteps {
    private static final int FIRST_PORT = 20_000;

    private VmSteps() {}

    /**
     * Creates a VM with a volume of its own.
     *
     * @param sharesWith a VM whose folder volumes it also gets; may be missing
     * @param serves it has a published port and an alias
     */
    record Create(String vm, Vm.Kind kind, boolean disk, String sharesWith, boolean serves)
            implements Step {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            if (session.model.named(vm) != null) {
                return;
            }
            Map<String, Volume> volumes = new TreeMap<>();
            Host host = session.host;
            if (kind != Vm.Kind.HA) {
                if (session.model.named(sharesWith) instanceof Vm other) {
                    host = session.site.host(other.node);
                    other.mounts.forEach((tag, mount) -> volumes.put(tag, mount.volume()));
                    volumes.values().removeIf(volume -> volume.disk);
                }
                if (Vms.createVolume(session, host, disk) instanceof Volume own) {
                    volumes.put("t" + own.name, own);
                }
            }
            Vms.create(
                    session,
                    vm,
                    host,
                    kind,
                    volumes,
                    serves ? FIRST_PORT + session.model.number() : 0);
        }
    }

    /** Deletes a VM and creates another with its name and volumes, as for an upgrade. */
    record Replace(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm old) throws IOException, InterruptedException {
            if (old.kind instanceof Vm.Kind kind && Vms.remove(session, old)) {
                Map<String, Volume> volumes = new TreeMap<>();
                old.mounts.forEach((tag, mount) -> volumes.put(tag, mount.volume()));
                Vms.create(session, vm, session.site.host(old.node), kind, volumes, old.port);
            }
        }
    }

    record Remove(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            Vms.remove(session, vm);
        }
    }

    /** Starts a new VM by {@code run -d}, which takes the name of a stopped one. */
    record Run(String vm) implements Step {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            claim(session, vm);
            List<String> line = new ArrayList<>(List.of("run", "-d", "--name", vm, "-m", "128M"));
            if (session.role == Role.ADMIN) {
                line.addAll(List.of("--kernel", session.site.kernel().toString()));
            }
            session.command(Role.OPERATOR, line.toArray(String[]::new));
        }
    }

    private static void claim(Session session, String name) {
        session.model.claims.merge(name, session.role, BinaryOperator.maxBy(Role::compareTo));
    }

    record Start(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            session.ask(Role.OPERATOR, "POST", vm.path() + "/start", null);
        }
    }

    record Stop(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            session.ask(Role.OPERATOR, "POST", vm.path() + "/stop?timeout=0", null);
        }
    }

    record Rename(String vm, String to) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            Reply reply = session.ask(vm.role(), "PATCH", vm.path(), Map.of("name", to));
            if (reply.ok() && session.alone) {
                vm.isCalled(to);
            } else if (session.may(vm.role())) {
                vm.mayBeCalled(to);
            }
        }
    }

    /** Writes to each volume of a VM: in the guest if that is Linux and runs, else on its host. */
    record Write(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            boolean inGuest = vm.kind == Vm.Kind.LINUX && vm.isRunning();
            // A migration would not notice a write of the host.
            if (!session.calm
                    || vm.kind == Vm.Kind.DURABLE
                    || !(vm.isStopped() || vm.isRunning())
                    || !session.observer.isSettled()) {
                return;
            }
            for (Map.Entry<String, Vm.Mount> mount : vm.mounts.entrySet()) {
                Volume volume = mount.getValue().volume();
                if (inGuest) {
                    VolumeData.writeInGuest(session, vm, mount.getKey(), volume);
                } else if (vm.isStopped() || !volume.disk) {
                    int value = session.model.number();
                    volume.writing(value);
                    VolumeData.write(session.site.host(vm.node), volume.name, volume.disk, value);
                    volume.written(value, Instant.now());
                    session.outcomes.add(volume.name + " = " + value);
                }
            }
        }
    }

    /** Adds a new volume to a running or stopped Linux guest. */
    record AddVolume(String vm, boolean disk) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            if (vm.kind == Vm.Kind.LINUX
                    && Vms.createVolume(session, session.site.host(vm.node), disk)
                            instanceof Volume volume) {
                String tag = "t" + volume.name;
                Object add = Map.of("volumes", List.of(volume.name + ":/" + tag));
                if (session.ask(vm.role(), "PATCH", vm.path(), Map.of("add", add)).ok()) {
                    vm.mounts.put(tag, new Vm.Mount(volume, Instant.now()));
                }
            }
        }
    }

    record Snapshot(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            String name = "s" + session.model.number();
            if (vm.isRunning()
                    && session.ask(vm.role(), "POST", vm.path() + "/snapshot", Map.of("name", name))
                            .ok()) {
                session.model.snapshots.put(name, vm);
            }
        }
    }

    /** Starts a VM from the newest snapshot, which takes the name of a stopped one. */
    record Resume(String vm) implements Step {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            if (session.model.snapshots.lastEntry() instanceof Map.Entry<String, Vm> snapshot) {
                claim(session, vm);
                String path = "/v1/snapshots/" + snapshot.getKey() + "/restore";
                session.ask(snapshot.getValue().role(), "POST", path, Map.of("name", vm));
            }
        }
    }

    /** Rolls a VM back to the newest snapshot, which must be its own. */
    record RollBack(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            if (session.model.snapshots.lastEntry() instanceof Map.Entry<String, Vm> snapshot) {
                Reply reply =
                        session.ask(
                                vm.role(),
                                "POST",
                                vm.path() + "/rollback",
                                Map.of("snapshot", snapshot.getKey()));
                boolean own = snapshot.getValue().id.equals(vm.id);
                if (own ? reply.toString().contains("of another VM") : reply.ok()) {
                    session.model.violated(
                            Rule.WRONG_VM,
                            "the rollback of %s to a snapshot of %s: %s",
                            vm,
                            snapshot.getValue(),
                            reply);
                }
            }
        }
    }

    /** Migrates a VM to a host; on a single one, into a new process. */
    record Migrate(String vm, int to) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            Object body = session.site.isCluster() ? Map.of("node", "n" + to) : Map.of();
            session.ask(vm.role(), "POST", vm.path() + "/migrate", body);
        }
    }

    /** Drains a node until the next {@link Faults.Mend}. */
    record Drain(int node) implements Step {
        @Override
        public void run(Session session) throws IOException, InterruptedException {
            session.site.drained = true;
            session.ask(Role.ADMIN, "POST", "/v1/nodes/n" + node + "/drain", Map.of());
        }
    }
}
