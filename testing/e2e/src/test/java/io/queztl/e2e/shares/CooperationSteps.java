package io.queztl.e2e.shares;

import io.queztl.linux.HostFolder;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Random steps of {@code file-operations} in which the host, process 0, and two containers work
 * together. Each kind has files of its own.
 */
final class CooperationSteps {
    /** A line for one process. */
    record Call(int who, String line) {}

    /** Calls that run at the same time. */
    record Step(List<Call> calls) {}

    private static final int PROCESSES = Workers.COUNT;

    /** The mapped file itself, another file and a directory. */
    private static final List<String> LOCKS = List.of("/mapped", "/lock", "/lock-folder");

    private final Random random;
    private final List<Step> steps = new ArrayList<>();

    CooperationSteps(Random random) {
        this.random = random;
    }

    /** Returns the steps that must come first. */
    List<Step> setUp() {
        for (String folder : List.of("/lock-folder", "/held", "/team", "/owned")) {
            add(0, "mkdir " + folder);
        }
        // If processes raced to create it, its mode would depend on the winner's umask.
        add(0, "write /lock");
        for (int who = 0; who < PROCESSES; who++) {
            add(who, "map /mapped");
        }
        return take();
    }

    /** Returns a few steps of one kind. */
    List<Step> next() {
        int who = random.nextInt(PROCESSES);
        switch (random.nextInt(22)) {
            case 0 -> appendAtOnce();
            case 1 -> addAtOnce();
            case 2, 3 -> storeWithoutLock();
            case 4, 5 -> addInTurn();
            case 6 -> add(who, "map /mapped");
            case 7, 8, 9 -> repeat(() -> add(random.nextInt(PROCESSES), "try-lock /held"));
            case 10, 11, 12, 13 -> repeat(this::useAclsOfHost);
            case 14, 15 -> overwriteAtOnce();
            default -> repeat(this::changeOwners);
        }
        return take();
    }

    private void appendAtOnce() {
        addForAll(() -> "append-lines /log " + number());
        add(random.nextInt(PROCESSES), "count-lines /log");
        add(0, "unlink /log");
    }

    private void addAtOnce() {
        String lock = pick(LOCKS) + " " + number();
        addForAll(() -> "add-often " + lock);
        addLine(random.nextInt(PROCESSES), "add " + lock);
    }

    /** A write among a container's own, to a page that it then sends without a {@code read}. */
    private void overwriteAtOnce() {
        int busy = random.nextInt(1, PROCESSES);
        int other = (busy + random.nextInt(1, PROCESSES)) % PROCESSES;
        String look = "pages " + pick(SingleSteps.WAYS) + " -";
        addLine(other, "unlink /busy -");
        addLine(other, "write /busy text");
        addLine(busy, "keep /busy -");
        addLine(busy, look);
        steps.add(
                new Step(
                        List.of(
                                new Call(busy, "overwrite-often - -"),
                                new Call(other, "overwrite-late /busy " + number()))));
        addLine(busy, look);
        addLine(busy, "keep /kept -");
    }

    private void addInTurn() {
        repeat(() -> add(random.nextInt(PROCESSES), "add " + pick(LOCKS)));
    }

    /** Each process has every third byte. They read when all have synced, after a lock. */
    private void storeWithoutLock() {
        int near = random.nextInt(2, 3300);
        repeat(() -> {
            int who = random.nextInt(PROCESSES);
            int offset = (near + random.nextInt(20)) * PROCESSES + who;
            add(who, pick(List.of("store ", "store ", "store-by-write ")) + offset);
        });
        addForAll(() -> "msync - -");
        int reader = random.nextInt(PROCESSES);
        add(reader, "add /lock");
        add(reader, "sum -");
    }

    private void useAclsOfHost() {
        String file = pick(List.of("/team/f", "/team/d/f"));
        int who = random.nextInt(PROCESSES);
        switch (random.nextInt(8)) {
            case 0 -> add(0, "set-default " + pick(List.of("/team", "/team/d")));
            case 1 -> add(0, "set-acl " + file);
            case 2 -> add(who, pick(List.of("mkdir", "rmdir")) + " /team/d");
            case 3 -> addLine(who, "set-acl " + file + " 0"); // removes it
            default -> add(who, pick(List.of("write ", "write ", "unlink ", "chmod ")) + file);
        }
        add(random.nextInt(PROCESSES), "acls " + pick(List.of(file, file, "/team/d")));
    }

    /** The host sees none of this, and only as root can the oracle do it. */
    private void changeOwners() {
        if (HostFolder.user() != 0) {
            return;
        }
        boolean links = random.nextBoolean();
        List<String> names =
                links ? List.of("/owned/l", "/owned/m", "/link") : List.of("/owned/f", "/owned/g");
        List<String> changes =
                links
                        ? List.of("symlink", "symlink", "chown", "chown")
                        : List.of("append", "write", "chown", "set-id", "set-capability");
        int who = random.nextInt(1, PROCESSES);
        String name = pick(names);
        if (random.nextInt(4) == 0) {
            String what = pick(List.of("rename", "exchange", "link", "unlink"));
            addLine(who, what + " " + pick(names) + " " + name);
        } else {
            add(who, pick(changes) + " " + name);
        }
        add(random.nextInt(1, PROCESSES), "owner " + name);
    }

    private void repeat(Runnable step) {
        for (int left = random.nextInt(2, 8); left > 0; left--) {
            step.run();
        }
    }

    private String pick(List<String> words) {
        return words.get(random.nextInt(words.size()));
    }

    private int number() {
        return random.nextInt(1, 10_000);
    }

    /** Adds a call whose second word is a random number. */
    private void add(int who, String start) {
        addLine(who, start + " " + number());
    }

    private void addLine(int who, String line) {
        steps.add(new Step(List.of(new Call(who, line))));
    }

    private void addForAll(Supplier<String> line) {
        steps.add(
                new Step(
                        IntStream.range(0, PROCESSES)
                                .mapToObj(who -> new Call(who, line.get()))
                                .toList()));
    }

    private List<Step> take() {
        List<Step> taken = List.copyOf(steps);
        steps.clear();
        return taken;
    }
}
