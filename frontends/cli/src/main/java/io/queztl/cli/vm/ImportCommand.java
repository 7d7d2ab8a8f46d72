package io.queztl.cli.vm;

import io.queztl.api.VmDefinition;
import io.queztl.api.VmInfo;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.ShutdownHook;
import io.queztl.guests.foreign.VmImport;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.linux.Reasons;
import io.queztl.node.LocalNode;
import io.queztl.node.SpecResolver;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl import}: makes a stopped VM of another hypervisor's. */
@Command(
        name = "import",
        description =
                "Creates a stopped VM from an OVA or OVF, a libvirt domain (.xml), a Proxmox VM's configuration (.conf), or a VMDK, VHDX, VDI, qcow2 or raw disk. The disks are copied, and what cannot be kept is listed.",
        mixinStandardHelpOptions = true,
        sortOptions = false)
final class ImportCommand extends NodeCommand {
    @Parameters(index = "0", paramLabel = "FILE", description = "the archive, description or disk")
    private Path source = Path.of("");

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "the VM's name (default: the source's)")
    private @Nullable String name;

    @Option(
            names = "--disks",
            paramLabel = "FOLDER",
            description =
                    "the folder with the disks of a libvirt or Proxmox VM (default: that of FILE)")
    private @Nullable Path disks;

    @Option(
            names = {"-c", "--cpus"},
            paramLabel = "N",
            description = "number of vCPUs (default: the source's, or 1)")
    private @Nullable Long cpus;

    @Option(
            names = {"-m", "--memory"},
            paramLabel = "SIZE",
            description = "RAM (default: the source's, or 1G)")
    private @Nullable String memory;

    @Option(
            names = "--firmware",
            paramLabel = "seabios|ovmf",
            description =
                    "BIOS or UEFI (default: the source's, or UEFI if the disk has an EFI partition)")
    private @Nullable String firmware;

    @Option(
            names = {"--net", "--network"},
            paramLabel = "NETWORK",
            description =
                    "what the next network card is connected to, as for 'queztl run'; repeatable (default: user)")
    private List<String> networks = new ArrayList<>();

    ImportCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws InterruptedException {
        if (firmware != null && !StockFirmware.isName(firmware)) {
            throw CommandException.usage(
                    "--firmware takes 'seabios' or 'ovmf', not '%s'.".formatted(firmware));
        }
        try (VmImport foreign = VmImport.open(home, source, disks)) {
            String created = create(foreign);
            foreign.losses().forEach(loss -> io.err().println("queztl: not kept: " + loss + "."));
            io.lines().println(created);
            return ExitStatus.OK;
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot import %s: %s.".formatted(source, Reasons.of(e)),
                    e);
        }
    }

    private List<NetConfig> cards() {
        List<NetConfig> cards = new ArrayList<>();
        for (String text : networks) {
            if (!(new SpecResolver(home).network(text) instanceof NetConfig card)) {
                throw CommandException.usage(
                        "cannot import with '--net none'; remove the card afterwards with 'queztl update'.");
            }
            cards.add(card);
        }
        return cards;
    }

    /** Checks all that it can before the disks are converted, which takes long. */
    private String create(VmImport foreign) throws IOException, InterruptedException {
        String chosen = name != null ? name : foreign.name();
        if (chosen != null) {
            VmStore.checkName(chosen);
            if (node().find(chosen) instanceof VmInfo other && other.name().equals(chosen)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "there is a VM '%s' already; choose another name with --name."
                                .formatted(chosen));
            }
        }
        long count = cpus != null ? cpus : foreign.cpus();
        long bytes = memory != null ? MemorySize.parse(memory) : foreign.memoryBytes();
        VmConfig.checkSize(count, bytes);
        List<NetConfig> cards = cards();
        VmStore store = VmStore.of(home);
        Path work = store.workFolder();
        try (ShutdownHook _ =
                ShutdownHook.add("queztl-part-end", () -> FileTrees.deleteQuietly(work))) {
            VmSpec spec =
                    foreign.write(work, firmware, cards, io.err()::println)
                            .name(chosen)
                            .cpus((int) count)
                            .memoryBytes(bytes)
                            .build();
            String id = VmStore.newId();
            return new LocalNode(home)
                    .create(
                            VmDefinition.of(spec).withFolder(store.path(id)),
                            id,
                            vm -> {
                                for (String file :
                                        Objects.requireNonNull(
                                                work.toFile()
                                                        .list((_, each) ->
                                                                !each.startsWith(".")))) {
                                    Files.move(work.resolve(file), vm.folder().resolve(file));
                                }
                                if (foreign.uuid() instanceof UUID uuid) {
                                    new StoredIdentity(home, vm).adopt(uuid);
                                }
                            })
                    .title();
        } finally {
            FileTrees.deleteQuietly(work);
        }
    }
}
