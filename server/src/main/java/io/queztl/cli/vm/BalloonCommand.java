package io.queztl.cli.vm;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.base.process.HostIo;
import io.queztl.vmm.config.MemorySize;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl balloon}: shows and changes how much memory a running VM does without. */
@Command(
        name = "balloon",
        description = {
            "Shows what a running VM's balloon holds and what its guest says of its memory.",
            "With a size, asks the guest to do without that much; it may take its time."
        },
        mixinStandardHelpOptions = true)
final class BalloonCommand extends VmCommand<Operation.BalloonState> {
    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "SIZE",
            description = "what the balloon should hold, such as 256M; 0 to give all back")
    private @Nullable String size;

    BalloonCommand(HostIo io) {
        super(io);
    }

    @Override
    Operation<Operation.BalloonState> operation() {
        String s = size;
        return new Operation.Balloon(
                s == null ? null : (Long) (s.equals("0") ? 0L : MemorySize.parse(s)));
    }

    @Override
    int show(Operation.BalloonState result, ControlClient client) throws IOException {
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
