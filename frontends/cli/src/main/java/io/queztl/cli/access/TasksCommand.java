package io.queztl.cli.access;

import io.queztl.api.rpc.RpcJson;
import io.queztl.api.task.TaskInfo;
import io.queztl.api.task.TaskService;
import io.queztl.api.task.Warnings;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.Table;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl tasks}. */
@Command(
        name = "tasks",
        description =
                "Lists the recent work of schedules, the web console and REST on all nodes, with its results and warnings.",
        mixinStandardHelpOptions = true)
public final class TasksCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Option(names = "--json", description = "print a JSON array")
    private boolean json;

    /** Creates the command. */
    public TasksCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws InterruptedException {
        TaskService service = Nodes.service(home, TaskService.class);
        TaskService.Listing others = service.elsewhere();
        for (String node : others.silentNodes()) {
            Warnings.to(io.err()::println)
                    .accept("node '%s' does not list its tasks".formatted(node));
        }
        List<TaskInfo> tasks =
                Stream.concat(service.list().stream(), others.tasks().stream())
                        .sorted(Comparator.comparing(TaskInfo::begun))
                        .toList();
        if (json) {
            io.lines().println(Json.write(tasks.stream().map(RpcJson.of(home)::write).toList()));
            return ExitStatus.OK;
        }
        Table table =
                new Table()
                        .left("BEGUN", 20)
                        .left("NODE", 0)
                        .onlyIf(!others.tasks().isEmpty())
                        .left("WHO", 0)
                        .left("TASK", 0)
                        .left("SUBJECT", 0)
                        .left("STATE", 0)
                        .apart("RESULT");
        for (TaskInfo task : tasks) {
            table.add(
                    task.begun().truncatedTo(ChronoUnit.SECONDS),
                    Objects.requireNonNullElse(task.node(), "(this)"),
                    task.who(),
                    task.kind(),
                    task.subject(),
                    task.state(),
                    task.ended() == null ? task.progress() : task.summary());
            task.warnings().forEach(warning -> table.add("", "", "", "", "", "warning", warning));
        }
        table.print(io.lines());
        return ExitStatus.OK;
    }
}
