package io.queztl.cli.vm;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.node.Vms;
import io.queztl.runner.ExitStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl inspect}: all that is known of VMs. */
@Command(
        name = "inspect",
        description = "Prints all that is known of VMs, as a JSON array.",
        mixinStandardHelpOptions = true)
final class InspectCommand implements Callable<Integer> {
    private final HostIo io;

    @Parameters(
            arity = "1..*",
            paramLabel = "NAME",
            description = "VMs, by name or id; 'queztl ps -a' lists them")
    private List<String> names = new ArrayList<>();

    InspectCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() {
        Vms vms = Vms.of(Home.current());
        List<Map<String, @Nullable Object>> found = new ArrayList<>();
        int status = ExitStatus.OK;
        for (String name : names) {
            Map<String, @Nullable Object> members = vms.inspect(name);
            if (members != null) {
                found.add(members);
                continue;
            }
            String none = "there is no VM '%s'; 'queztl ps -a' lists them.".formatted(name);
            if (names.size() == 1) {
                throw new CommandException(ErrorCode.NOT_FOUND, none);
            }
            status = io.fail(ErrorCode.NOT_FOUND, none);
        }
        io.lines().println(Json.pretty(found));
        return status;
    }
}
