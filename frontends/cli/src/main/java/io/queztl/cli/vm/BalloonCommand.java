package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl balloon}: shows or sets how much memory a guest returns to the host. */
@Command(
        name = "balloon",
        description = {
            "Shows the size of a running VM's balloon, and the guest's memory statistics.",
            "With SIZE, asks the guest to give up that much memory, which may take a while."
        },
        mixinStandardHelpOptions = true)
final class BalloonCommand extends VmCommand {
    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "SIZE",
            description =
                    "the balloon's target size, such as 256M; 0 returns all memory to the guest")
    private @Nullable String size;

    BalloonCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    int run(String vm) throws IOException {
        Long target = size == null ? null : (Long) (size.equals("0") ? 0L : MemorySize.parse(size));
        Operation.BalloonState result = node().call(vm, new Operation.Balloon(target));
        String text =
                line("target", result.target())
                        + line("actual", result.actual())
                        + line("guestTotal", result.guestTotal())
                        + line("guestFree", result.guestFree())
                        + line("guestAvailable", result.guestAvailable())
                        + line("guestCaches", result.guestCaches());
        io.out().write(text.getBytes(StandardCharsets.UTF_8));
        return 0;
    }

    private static String line(String name, @Nullable Long bytes) {
        return bytes == null
                ? ""
                : "%-15s %s%n".formatted(name, bytes >= 0 ? (bytes >> 20) + " MiB" : "unknown");
    }
}
