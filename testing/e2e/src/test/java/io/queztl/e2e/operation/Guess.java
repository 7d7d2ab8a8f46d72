package io.queztl.e2e.operation;

import io.queztl.e2e.operation.BackupSteps.BackUp;
import io.queztl.e2e.operation.BackupSteps.Restore;
import io.queztl.e2e.operation.Faults.PowerCut;
import io.queztl.e2e.operation.ScheduleSteps.Schedule;
import io.queztl.e2e.operation.VmSteps.Create;
import io.queztl.e2e.operation.VmSteps.Remove;
import io.queztl.e2e.operation.VmSteps.Rename;
import io.queztl.e2e.operation.VmSteps.Replace;
import io.queztl.e2e.operation.VmSteps.Resume;
import io.queztl.e2e.operation.VmSteps.Run;
import io.queztl.e2e.operation.VmSteps.Snapshot;
import io.queztl.e2e.operation.VmSteps.Start;
import io.queztl.e2e.operation.VmSteps.Stop;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * What probably exists while a scenario is generated. A wrong guess makes a step that does nothing.
 */
final class Guess {
    /** The start of the names of VMs that no later step uses. */
    static final String SPARE = "copy";

    final List<String> vms = new ArrayList<>();
    final List<String> running = new ArrayList<>();

    /** The VMs that have backups, and where. */
    final List<Map.Entry<String, Place>> stored = new ArrayList<>();

    /** The name under which the newest snapshot was taken; empty if there is none. */
    String saved = "";

    /** The name of the newest {@link Vm.Kind#DURABLE} VM; empty if there is none. */
    String durable = "";

    boolean schedule;

    /** Assumes that a step succeeds. */
    void after(Step step) {
        switch (step) {
            case Create create -> {
                if (create.kind() == Vm.Kind.DURABLE && !vms.contains(create.vm())) {
                    durable = create.vm();
                }
                add(vms, create.vm());
            }
            case Remove(String vm) -> remove(vm);
            case Rename(String vm, String to) when !vms.contains(to) -> {
                durable = durable.equals(vm) ? to : durable;
                remove(vm);
                add(vms, to);
            }
            case Run(String vm) -> start(vm);
            case Resume(String vm) -> start(vm);
            case Start(String vm) -> start(vm);
            case Stop(String vm) -> running.remove(vm);
            case Replace(String vm) -> running.remove(vm);
            case PowerCut _ -> running.clear();
            case Snapshot(String vm) -> saved = vm;
            case BackUp(String vm, Place place, _) -> stored.add(Map.entry(vm, place));
            case Schedule(String vm, Place place, _, _, _) -> {
                schedule = true;
                stored.add(
                        Map.entry(
                                vm.equals(Promise.ALL) && !vms.isEmpty() ? vms.getFirst() : vm,
                                place));
            }
            case Restore(String vm, _, _, String name) ->
                    add(vms, Objects.requireNonNullElse(name, vm));
            default -> {}
        }
    }

    private void start(String vm) {
        add(vms, vm);
        add(running, vm);
    }

    private void remove(String vm) {
        vms.remove(vm);
        running.remove(vm);
        durable = durable.equals(vm) ? "" : durable;
    }

    private static void add(List<String> names, String name) {
        if (!names.contains(name) && !name.startsWith(SPARE)) {
            names.add(name);
        }
    }
}
