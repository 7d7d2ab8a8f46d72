package io.queztl.e2e.operation;

import java.io.IOException;
import java.util.Map;

/** What shows whether a failover keeps the data of a {@link Vm.Kind#DURABLE} VM. */
final class FailoverSteps {
    private FailoverSteps() {}

    /**
     * Lets the guest write to its volume and flush it. Unlike a {@link VmSteps.Write}, this may
     * meet a migration or a fault, as long as the flush has a majority to complete it.
     */
    record Flush(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            long faulty = session.site.hosts.stream().filter(host -> !host.isWell()).count();
            if (vm.kind == Vm.Kind.DURABLE
                    && vm.isRunning()
                    && session.site.host(vm.node).isWell()
                    && faulty <= (session.alone ? 1 : 0)) {
                for (Map.Entry<String, Vm.Mount> mount : vm.mounts.entrySet()) {
                    VolumeData.writeInGuest(session, vm, mount.getKey(), mount.getValue().volume());
                }
            }
        }
    }

    /** Waits until a running VM is protected. */
    record AwaitCheckpoint(String vm) implements Step.OfVm {
        @Override
        public void run(Session session, Vm vm) {
            if (vm.isRunning()
                    && Wait.until(session.observer.patience, () -> isProtected(session, vm))) {
                session.outcomes.add("protected");
            }
        }
    }

    private static boolean isProtected(Session session, Vm vm) {
        return session.site.host(vm.node).get(vm.path()).body().at("/checkpoint/taken").isString();
    }

    /** Cuts the power or the cable of a running VM's host, and waits for the failover. */
    record LoseHost(String vm, boolean power) implements Step.Fault, Step.OfVm {
        @Override
        public void run(Session session, Vm vm) throws IOException, InterruptedException {
            Site site = session.site;
            if (vm.kind != Vm.Kind.DURABLE || !vm.isRunning() || !site.isCalm()) {
                return;
            }
            boolean due = isProtected(session, vm) && !site.drained;
            Host lost = site.host(vm.node);
            if (power) {
                lost.cutPower();
            } else {
                lost.plug(false);
            }
            session.outcomes.add(lost.name + " is lost");
            Host other = site.hosts.stream().filter(Host::isWell).findFirst().orElseThrow();
            if (due
                    && !Wait.until(
                            session.observer.patience, () -> hasMoved(vm, other.get(vm.path())))) {
                session.model.violated(Rule.NO_FAILOVER, "%s", other.get(vm.path()).body());
            }
        }

        private static boolean hasMoved(Vm vm, Reply details) {
            return details.text("state").equals("running") && !details.text("node").equals(vm.node);
        }
    }
}
