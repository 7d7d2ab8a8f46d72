package io.queztl.cli.vm;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.guests.foreign.VmExport;
import io.queztl.linux.Reasons;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl export}: writes a stopped VM out for another hypervisor. */
@Command(
        name = "export",
        description =
                "Writes a stopped whole system into a new folder: its disks as qcow2 files that need no others, its UEFI variables, and a script that boots it in QEMU.",
        mixinStandardHelpOptions = true)
final class ExportCommand extends NodeCommand {
    @Parameters(
            index = "0",
            paramLabel = "NAME",
            description = "a VM of this node; 'queztl ps -a' lists them")
    private String name = "";

    @Parameters(index = "1", paramLabel = "FOLDER", description = "the folder to create")
    private Path folder = Path.of("");

    ExportCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() {
        if (!(VmStore.of(home).find(node().resolve(name).persistentId()) instanceof StoredVm vm)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot export VM '%s', which is on another node; run the command there."
                            .formatted(name));
        }
        try {
            VmExport.write(home, vm, folder, io.err()::println);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot export VM '%s': %s.".formatted(name, Reasons.withFile(e)),
                    e);
        }
        io.lines().println(folder.resolve(VmExport.SCRIPT));
        return ExitStatus.OK;
    }
}
