package io.queztl.cli.vm;

import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl inspect}: the state and definition of VMs. */
@Command(
        name = "inspect",
        description = "Prints the state and definition of VMs, as a JSON array.",
        mixinStandardHelpOptions = true)
final class InspectCommand extends NodeCommand {

    @Parameters(
            arity = "1..*",
            paramLabel = "NAME",
            description = "VMs, by name or id; 'queztl ps -a' lists them")
    private List<String> names = new ArrayList<>();

    InspectCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        List<Map<String, @Nullable Object>> found = new ArrayList<>();
        int status =
                forEach(
                        names,
                        name -> {
                            found.add(node().inspect(name).members(home));
                            return ExitStatus.OK;
                        });
        io.lines().println(Json.pretty(found));
        return status;
    }
}
