package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.StockMachine;
import io.queztl.e2e.support.Tool;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockModules;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/**
 * A guest that a process runs, from its boot or from where another one has saved it. The process
 * saves it after a while, unless it has ended by then.
 */
final class SavedGuest {
    /** The guest has not ended. */
    static final int SAVED = 10;

    private final Path folder;
    private final int cpus;
    private final String command;

    /**
     * @param folder for the saved machines. If it has a file {@code disk} or {@code base}, both
     *     raw, they are disks of the guest; of the second it gets an overlay
     * @param command of the shell, what the guest does
     */
    SavedGuest(Path folder, int cpus, String command) {
        this.folder = folder;
        this.cpus = cpus;
        this.command = command;
    }

    /**
     * What a process left.
     *
     * @param status 0 if the guest has switched itself off, or {@link #SAVED}
     */
    record Result(int status, String printed) {}

    /** Where the machine of a generation is saved; 0 is none. */
    Path saved(int generation) {
        return folder.resolve("saved" + generation);
    }

    /** The same machine, saved again by the process that goes on from it, before it does. */
    Path again(int generation) {
        return folder.resolve("again" + generation);
    }

    /**
     * Runs a process.
     *
     * @param from the generation to go on from, 0 to boot
     * @param to the generation as which it is saved
     * @param millis after how long, if it has not ended by then
     */
    Result run(int from, int to, int millis) throws Exception {
        List<String> line = Queztl.java(SavedGuest.class);
        line.addAll(List.of(folder.toString(), "" + cpus, command));
        line.addAll(List.of("" + from, "" + to, "" + millis));
        Queztl.Result result = Tool.result(new ProcessBuilder(line));
        return new Result(result.status(), result.out());
    }

    /** Without disks. */
    VmConfig config(Path initrd) throws Exception {
        StockGuest stock = StockGuest.obtain(CacheFolder.of(new Home(System.getenv())), line -> {});
        // Linux drops what is not printed yet when the command ends; this waits for it.
        String all = command + "\nstty -echo\n";
        return StockMachine.config(stock, initrd, all, List.of(StockModules.DISK)).withCpus(cpus);
    }

    /** The disks that the machine has, each a fresh overlay if it goes on from a saved one. */
    private List<DiskConfig> disks(@Nullable SavedMachine origin) throws Exception {
        List<DiskConfig> disks = new ArrayList<>();
        for (String name : List.of("disk", "base")) {
            Path file = folder.resolve(name);
            if (!Files.exists(file)) {
                continue;
            }
            DiskConfig disk =
                    new DiskConfig(
                            file.toString(), ImageFormat.RAW, false, "", false, false, false);
            Path overlay = folder.resolve("overlay" + disks.size());
            Files.deleteIfExists(overlay);
            if (origin != null) {
                disk = origin.disk(disks.size(), disk, overlay);
            } else if (name.equals("base")) {
                Images.createOverlay(overlay, file, ImageFormat.RAW);
                disk = disk.overlaid(overlay.toString());
            }
            disks.add(disk);
        }
        return disks;
    }

    /** Two saved machines have the same state and memory. */
    static void assertSame(Path saved, Path again) throws IOException {
        for (String file : List.of("state", "memory")) {
            assertThat(Files.mismatch(saved.resolve(file), again.resolve(file)))
                    .as("%s of %s", file, saved)
                    .isEqualTo(-1);
        }
    }

    /** Returns when the time has passed or the machine has ended. */
    static void letRun(VirtualMachine vm, long millis) {
        long end = System.nanoTime() + millis * 1_000_000;
        Awaitility.await()
                .forever()
                .pollInterval(Duration.ofMillis(20))
                .until(() -> vm.ended() || System.nanoTime() - end >= 0);
    }

    /** Saves a machine; false if it ends just then. */
    private static boolean isSaved(VirtualMachine vm, Path folder) throws Exception {
        try {
            vm.save(folder);
            return true;
        } catch (VmException e) {
            if (vm.ended()) {
                return false;
            }
            throw e;
        }
    }

    /** Arguments are those of the constructor and of {@link #run}. */
    public static void main(String... arguments) throws Exception {
        SavedGuest guest =
                new SavedGuest(Path.of(arguments[0]), Integer.parseInt(arguments[1]), arguments[2]);
        int from = Integer.parseInt(arguments[3]);
        SavedMachine origin = from == 0 ? null : SavedMachine.in(guest.saved(from));
        VmConfig config = guest.config(guest.folder.resolve("initrd"));
        config = config.withDevices(List.copyOf(guest.disks(origin)));
        MachineBuilder builder =
                new MachineBuilder(config, new SoftwareAccelerator()).console(System.out);
        if (origin != null) {
            builder.from(origin);
        }
        int status = 0;
        try (VirtualMachine vm = builder.build()) {
            if (origin != null && !Files.exists(guest.again(from))) {
                vm.save(guest.again(from));
            }
            vm.start();
            letRun(vm, Long.parseLong(arguments[5]));
            if (!vm.ended() && isSaved(vm, guest.saved(Integer.parseInt(arguments[4])))) {
                status = SAVED;
            } else {
                status = vm.awaitExit() instanceof Outcome.PoweredOff ? 0 : 1;
                vm.flush();
            }
        }
        Runtime.getRuntime().halt(status);
    }
}
