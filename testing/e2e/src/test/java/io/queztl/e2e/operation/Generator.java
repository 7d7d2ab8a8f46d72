package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import io.queztl.e2e.operation.BackupSteps.BackUp;
import io.queztl.e2e.operation.BackupSteps.Delete;
import io.queztl.e2e.operation.BackupSteps.Protect;
import io.queztl.e2e.operation.BackupSteps.Prune;
import io.queztl.e2e.operation.BackupSteps.Recover;
import io.queztl.e2e.operation.BackupSteps.Restore;
import io.queztl.e2e.operation.BackupSteps.RestoreVolume;
import io.queztl.e2e.operation.BackupSteps.Verify;
import io.queztl.e2e.operation.FailoverSteps.Flush;
import io.queztl.e2e.operation.FailoverSteps.LoseHost;
import io.queztl.e2e.operation.Faults.BadRead;
import io.queztl.e2e.operation.Faults.FullDisk;
import io.queztl.e2e.operation.Faults.FullPlace;
import io.queztl.e2e.operation.Faults.Hang;
import io.queztl.e2e.operation.Faults.HostOff;
import io.queztl.e2e.operation.Faults.KillDaemon;
import io.queztl.e2e.operation.Faults.KillVm;
import io.queztl.e2e.operation.Faults.Linger;
import io.queztl.e2e.operation.Faults.Mend;
import io.queztl.e2e.operation.Faults.Partition;
import io.queztl.e2e.operation.Faults.PowerCut;
import io.queztl.e2e.operation.Faults.Skip;
import io.queztl.e2e.operation.Faults.Unmount;
import io.queztl.e2e.operation.Faults.WrongClock;
import io.queztl.e2e.operation.ScheduleSteps.Await;
import io.queztl.e2e.operation.ScheduleSteps.Schedule;
import io.queztl.e2e.operation.ScheduleSteps.Unschedule;
import io.queztl.e2e.operation.VmSteps.AddVolume;
import io.queztl.e2e.operation.VmSteps.Create;
import io.queztl.e2e.operation.VmSteps.Drain;
import io.queztl.e2e.operation.VmSteps.Migrate;
import io.queztl.e2e.operation.VmSteps.Remove;
import io.queztl.e2e.operation.VmSteps.Rename;
import io.queztl.e2e.operation.VmSteps.Replace;
import io.queztl.e2e.operation.VmSteps.Resume;
import io.queztl.e2e.operation.VmSteps.RollBack;
import io.queztl.e2e.operation.VmSteps.Run;
import io.queztl.e2e.operation.VmSteps.Snapshot;
import io.queztl.e2e.operation.VmSteps.Start;
import io.queztl.e2e.operation.VmSteps.Stop;
import io.queztl.e2e.operation.VmSteps.Write;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Makes a {@link Scenario} from a seed alone. Each seed uses only some kinds of steps, so that
 * those meet often, and one frequent failure does not hide the others.
 */
final class Generator {
    private static final int ROUNDS = 50;
    private static final List<String> NAMES = List.of("db", "web", "job", "old");

    private final SplittableRandom random;
    private final int hosts;
    private final boolean linux;

    /** Whether it has rollbacks, second schedules, and names that pass from VM to VM at once. */
    private final boolean identities;

    /** Whether a guest with {@code --ha} flushes data, and loses its host. */
    private final boolean failovers;

    private final List<Place> places = new ArrayList<>(List.of(Place.values()));

    /** Each as often as its weight. */
    private final List<Supplier<Step>> commands = new ArrayList<>();

    private final List<Supplier<Step>> faults = new ArrayList<>();
    private final Guess guess = new Guess();
    private final List<Action> actions = new ArrayList<>();
    private int round;

    private Generator(long seed) {
        random = new SplittableRandom(seed);
        hosts = seed % 4 == 0 ? 3 : 1;
        identities = Math.floorMod(seed, 5) < 2;
        failovers = seed % 8 == 0;
        linux = chance(12);
        Collections.shuffle(places, random);
        places.subList(1 + random.nextInt(2), places.size()).clear();
        chooseVmSteps();
        chooseBackupSteps();
        chooseFaults();
    }

    /**
     * Returns the scenario of a seed. One that is divisible by four has a cluster, and by eight
     * also failovers of data.
     */
    static Scenario generate(long seed) {
        Generator generator = new Generator(seed);
        generator.generate();
        return new Scenario(seed, generator.hosts, List.copyOf(generator.actions));
    }

    private void chooseVmSteps() {
        commands.addAll(Collections.nCopies(2, this::create));
        commands.addAll(Collections.nCopies(3, () -> new Write(vm())));
        maybe(commands, 1, () -> new Replace(vm()));
        maybe(commands, 1, () -> new Remove(vm()));
        maybe(commands, 1, () -> new Rename(vm(), name()));
        maybe(commands, 1, () -> new Run(name()));
        maybe(commands, linux ? 2 : 0, () -> new AddVolume(vm(), chance(50)));
        if (chance(60)) {
            commands.addAll(Collections.nCopies(2, () -> new Start(vm())));
            commands.add(() -> ofRunning(Stop::new));
            maybe(
                    commands,
                    2,
                    () ->
                            !guess.saved.isEmpty() && chance(60)
                                    ? new Resume(name())
                                    : ofRunning(Snapshot::new));
            commands.addAll(Collections.nCopies(identities ? 3 : 0, this::rollBack));
            maybe(commands, hosts == 1 ? 1 : 0, () -> ofRunning(vm -> new Migrate(vm, 1)));
            maybe(faults, 1, () -> new KillVm(vm()));
        }
        if (hosts > 1) {
            commands.addAll(Collections.nCopies(2, () -> new Migrate(vm(), host())));
            maybe(commands, 1, () -> new Drain(host()));
            commands.addAll(Collections.nCopies(failovers ? 6 : 0, () -> new Flush(guess.durable)));
        }
    }

    private void chooseBackupSteps() {
        commands.addAll(Collections.nCopies(6, this::backUp));
        commands.addAll(
                Collections.nCopies(
                        2,
                        () ->
                                ofBackup((vm, place) ->
                                        new Restore(
                                                vm,
                                                place,
                                                chance(50),
                                                chance(30) ? null : freeName()))));
        maybe(commands, 2, () -> ofBackup((vm, place) -> new Delete(vm, place, chance(70))));
        maybe(commands, 2, () -> ofBackup((_, place) -> new Prune(place, keep())));
        maybe(commands, 2, () -> ofBackup((_, place) -> new Verify(place)));
        maybe(
                commands,
                1,
                () -> ofBackup((_, place) -> new Recover(place, chance(50), chance(30))));
        if (chance(60)) {
            commands.addAll(Collections.nCopies(3, this::schedule));
            commands.addAll(
                    Collections.nCopies(3, () -> guess.schedule ? new Await() : schedule()));
            maybe(commands, 1, () -> new Unschedule(vm()));
        }
        maybe(commands, 1, () -> new Skip(pick(List.of(2, 24, 200))));
        maybe(commands, 1, () -> ofBackup((vm, place) -> new Protect(vm, place, chance(70))));
        maybe(commands, 1, () -> ofBackup((vm, place) -> new RestoreVolume(vm, place, chance(50))));
    }

    private void chooseFaults() {
        maybe(faults, 1, KillDaemon::new);
        maybe(faults, 1, PowerCut::new);
        maybe(faults, 2, () -> new WrongClock(pick(List.of(-400, -2, 9, 400, 400))));
        maybe(faults, 1, () -> new FullDisk(spare()));
        maybe(faults, 1, () -> new FullPlace(pick(places), spare()));
        maybe(faults, 2, () -> new Unmount(pick(places)));
        maybe(faults, 2, () -> new Hang(pick(places)));
        maybe(faults, 3, () -> new BadRead(pick(places), random.nextInt(6), chance(50)));
        maybe(faults, hosts > 1 ? 3 : 0, HostOff::new);
        maybe(faults, hosts > 1 ? 3 : 0, Partition::new);
    }

    private void maybe(List<Supplier<Step>> kinds, int weight, Supplier<Step> kind) {
        if (chance(50)) {
            kinds.addAll(Collections.nCopies(weight, kind));
        }
    }

    private void generate() {
        add(List.of(create()));
        add(List.of(create()));
        boolean faulty = false;
        while (round < ROUNDS) {
            if (faulty && chance(25)) {
                if (hosts > 1) {
                    add(List.of(new Linger(random.nextInt(25))));
                }
                add(List.of(new Mend()));
                faulty = false;
                continue;
            }
            if (failovers && !faulty && chance(guess.durable.isEmpty() ? 30 : 15)) {
                flushAndLoseHost();
                faulty = true;
            }
            if (identities && !guess.vms.isEmpty() && chance(6)) {
                reuseName();
            }
            List<Step> steps =
                    new ArrayList<>(List.of(guess.vms.isEmpty() ? create() : pick(commands).get()));
            while (chance(30) && pick(commands).get() instanceof Step other && steps.size() < 4) {
                if (steps.stream().allMatch(step -> mix(step, other) && mix(other, step))) {
                    steps.add(other);
                }
            }
            if (!faults.isEmpty() && round > 4 && chance(20)) {
                Step fault = pick(faults).get();
                faulty = true;
                if (chance(50) && steps.stream().allMatch(step -> mix(step, fault))) {
                    steps.add(fault);
                } else {
                    add(List.of(fault));
                }
            }
            add(steps);
        }
        add(List.of(new Mend()));
        add(List.of(new Await()));
        for (Place place : places) {
            add(List.of(new Verify(place)));
            add(List.of(new Recover(place, false, false)));
        }
    }

    /** Lets a guest flush, perhaps while it migrates, and then takes its host away. */
    private void flushAndLoseHost() {
        String vm = guess.durable.isEmpty() ? freeName() : guess.durable;
        add(List.of(new Create(vm, Vm.Kind.DURABLE, true, "", false)));
        add(List.of(new Start(vm)));
        add(chance(30) ? List.of(new Flush(vm), new Migrate(vm, host())) : List.of(new Flush(vm)));
        add(List.of(new LoseHost(vm, chance(60))));
    }

    /** Gives a VM another name, and a new VM its first one. */
    private void reuseName() {
        String vm = guess.vms.contains(guess.saved) ? guess.saved : vm();
        add(List.of(new Rename(vm, freeName())));
        add(List.of(new Create(vm, Vm.Kind.TINY, false, "", false)));
        if (vm.equals(guess.saved)) {
            add(List.of(new RollBack(vm)));
        }
    }

    /** Returns whether the model can judge a step while another runs. */
    private static boolean mix(Step step, Step other) {
        boolean leavesVms =
                other instanceof Step.Fault
                        || other instanceof BackUp
                        || other instanceof Prune
                        || other instanceof Delete
                        || other instanceof Verify;
        return switch (step) {
            case Await _, Skip _ -> false;
            // Without its majority, a flush rightly waits.
            case Flush _ ->
                    other instanceof BackUp
                            || other instanceof Migrate
                            || other instanceof KillDaemon
                            || other instanceof HostOff
                            || other instanceof PowerCut;
            case Write _ -> other instanceof BackUp;
            case Schedule _, Unschedule _, Protect _, Recover _ -> leavesVms;
            case Restore _ ->
                    !(other instanceof Run || other instanceof Resume || other instanceof Drain);
            default -> true;
        };
    }

    private void add(List<Step> steps) {
        round++;
        for (Step step : steps) {
            Role role = role(step);
            if (role == Role.ADMIN) {
                guess.after(step);
            }
            int delay = steps.size() == 1 ? 0 : random.nextInt(1 << random.nextInt(10));
            actions.add(new Action(actions.size() + 1, round, delay, host(), role, step));
        }
    }

    private Role role(Step step) {
        if (step instanceof Step.Fault
                || step instanceof Await
                || step instanceof Skip
                || step instanceof Linger) {
            return Role.ADMIN;
        }
        if (step instanceof Run) {
            return linux && chance(70) ? Role.OPERATOR : Role.ADMIN; // an operator's VM is Linux
        }
        return round > 2 && round <= ROUNDS && chance(8)
                ? pick(List.of(Role.VIEWER, Role.OPERATOR, Role.OPERATOR))
                : Role.ADMIN;
    }

    private Step create() {
        Vm.Kind kind =
                linux && chance(40)
                        ? Vm.Kind.LINUX
                        : hosts > 1 && chance(30) ? Vm.Kind.HA : Vm.Kind.TINY;
        String sharesWith = !guess.vms.isEmpty() && chance(50) ? vm() : "";
        return new Create(name(), kind, chance(30), sharesWith, chance(40));
    }

    private Step rollBack() {
        return guess.saved.isEmpty()
                ? ofRunning(Snapshot::new)
                : new RollBack(chance(70) ? guess.saved : vm());
    }

    private Step backUp() {
        return new BackUp(vm(), pick(places), chance(10));
    }

    /** Returns a step for a VM that runs, or else starts one. */
    private Step ofRunning(Function<String, Step> step) {
        return guess.running.isEmpty() ? new Start(vm()) : step.apply(pick(guess.running));
    }

    private Step schedule() {
        String vm = chance(15) ? Promise.ALL : vm();
        Place place = pick(places);
        int often = place == Place.VAULT ? 15 : 2; // restic takes seconds for a backup
        return new Schedule(
                vm,
                place,
                chance(50) ? often : 3600,
                chance(15) ? Keep.ALL : keep(),
                !identities || chance(40));
    }

    private Step ofBackup(BiFunction<String, Place, Step> step) {
        if (guess.stored.isEmpty()) {
            return backUp();
        }
        Map.Entry<String, Place> backup = pick(guess.stored);
        return step.apply(backup.getKey(), backup.getValue());
    }

    private Keep keep() {
        return new Keep(1 + random.nextInt(3), chance(25) ? 2 : 0);
    }

    private int spare() {
        return 1 + random.nextInt(1 << (12 + random.nextInt(6)));
    }

    /** Returns a name, more likely a free one. */
    private String name() {
        List<String> free = NAMES.stream().filter(name -> !guess.vms.contains(name)).toList();
        return free.isEmpty() || chance(25) ? pick(NAMES) : pick(free);
    }

    private String freeName() {
        String name = name();
        return guess.vms.contains(name) ? Guess.SPARE + round : name;
    }

    private String vm() {
        return pick(guess.vms.isEmpty() ? NAMES : guess.vms);
    }

    private int host() {
        return 1 + random.nextInt(hosts);
    }

    private boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
