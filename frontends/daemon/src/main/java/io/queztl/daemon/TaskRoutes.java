package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.api.rpc.RpcJson;
import io.queztl.api.task.TaskInfo;
import io.queztl.api.task.TaskService;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.view.Survey;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** {@code /v1/tasks}, and the same lists for commands and other members. */
record TaskRoutes(Tasks tasks, DaemonPart part) {
    void addTo(Router router, Home home) {
        router.add(Role.VIEWER, "GET", "/v1/tasks", this::list);
        router.add(Role.VIEWER, "GET", "/v1/tasks/{task}", this::show);
        router.add(
                Role.ADMIN,
                "GET",
                "/v1/cluster/tasks",
                exchange -> exchange.json(200, RpcJson.of(home).write(ofOtherMembers())));
    }

    /** Returns what a caller sees. */
    TaskService service(Caller caller) {
        return new TaskService() {
            @Override
            public List<TaskInfo> list() {
                return tasks.of(caller).stream().map(Task::info).toList();
            }

            @Override
            public Listing elsewhere() throws InterruptedException {
                return caller.has(Role.ADMIN)
                        ? ofOtherMembers()
                        : new Listing(List.of(), List.of());
            }
        };
    }

    private TaskService.Listing ofOtherMembers() throws InterruptedException {
        List<TaskInfo> all = new ArrayList<>();
        List<String> others = new ArrayList<>(part.state().members().keySet());
        if (part.cluster() instanceof Cluster cluster) {
            others.remove(cluster.self());
            Map<String, List<TaskInfo>> answers =
                    Survey.ask(
                            cluster,
                            others,
                            node -> cluster.peers().service(node, TaskService.class).list());
            answers.forEach((node, own) -> own.forEach(task -> all.add(task.on(node))));
            others.removeAll(answers.keySet());
        }
        all.sort(Comparator.comparing(TaskInfo::begun));
        return new TaskService.Listing(all, others);
    }

    private void list(Exchange exchange) throws Problem, IOException {
        List<Map<String, @Nullable Object>> all =
                tasks.of(exchange.caller()).stream().map(tasks::members).toList();
        if (exchange.flag("brief")) {
            all.forEach(members -> members.remove("result"));
        }
        exchange.json(200, all);
    }

    /** Responds when the task has ended, or after the {@code wait} seconds of the request. */
    private void show(Exchange exchange) throws Problem, IOException, InterruptedException {
        String id = exchange.path("task");
        for (Task task : tasks.of(exchange.caller())) {
            if (Long.toString(task.id()).equals(id)) {
                exchange.request().addIdleTimeoutListener(e -> false);
                task.await(exchange.number("wait", 0, Tasks.MOST_SECONDS));
                exchange.json(200, tasks.members(task));
                return;
            }
        }
        throw new Problem(404, "task '%s' does not exist, or has expired.".formatted(id));
    }
}
