package io.queztl.daemon;

import io.queztl.api.VmDefinition;
import io.queztl.api.access.Role;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.api.spec.Guest;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.base.json.RecordJson;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * {@code /v1/groups}. A change is answered once it is committed; the group's state shows the rest.
 */
final class GroupRoutes {
    private final Home home;
    private final Tasks tasks;

    private GroupRoutes(Home home, Tasks tasks) {
        this.home = home;
        this.tasks = tasks;
    }

    static void addTo(Router router, Home home, Tasks tasks) {
        GroupRoutes all = new GroupRoutes(home, tasks);
        router.add(Role.VIEWER, "GET", "/v1/groups", all::list);
        router.add(Role.OPERATOR, "POST", "/v1/groups", all::create);
        router.add(Role.VIEWER, "GET", "/v1/groups/{group}", all::inspect);
        router.add(Role.OPERATOR, "PATCH", "/v1/groups/{group}", all::scale);
        router.add(Role.OPERATOR, "DELETE", "/v1/groups/{group}", all::remove);
        router.add(Role.OPERATOR, "POST", "/v1/groups/{group}/update", all::update);
    }

    private void list(Exchange exchange) throws IOException, InterruptedException {
        exchange.json(
                200,
                exchange.node().groups().list().stream().map(RecordJson.PLAIN::write).toList());
    }

    private void inspect(Exchange exchange) throws IOException, InterruptedException {
        exchange.json(
                200, RecordJson.PLAIN.write(exchange.node().groups().get(exchange.path("group"))));
    }

    private void create(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.requiredBody();
        String name = body.requiredText("name");
        JsonObject limits = body.objectOrNull("policy");
        JsonObject vm = body.objectOrNull("vm");
        body.finish();
        if (vm == null) {
            throw new Problem(400, "'vm' is missing; add it as an object with an 'image'.");
        }
        GroupPolicy policy = (limits == null ? GroupPolicy.Patch.NONE : patch(limits)).initial();
        VmDefinition members = VmJson.definition(exchange, vm, home);
        tasks.startWithoutVm(
                exchange,
                "create-group",
                name,
                progress ->
                        Outcome.done(
                                RecordJson.PLAIN.write(
                                        exchange.node()
                                                .groups()
                                                .create(name, policy, members, progress)),
                                "created group '%s'; its members start in the background."
                                        .formatted(name)));
    }

    private void scale(Exchange exchange) throws Problem, IOException, InterruptedException {
        GroupPolicy.Patch patch = patch(exchange.requiredBody());
        exchange.json(
                200,
                RecordJson.PLAIN.write(
                        exchange.node().groups().scale(exchange.path("group"), patch)));
    }

    private static GroupPolicy.Patch patch(JsonObject body) {
        GroupPolicy.Patch patch =
                new GroupPolicy.Patch(
                        count(body, "min"),
                        count(body, "max"),
                        count(body, "cpuTarget"),
                        count(body, "shrinkAfterSeconds"),
                        count(body, "startTimeoutSeconds"),
                        count(body, "drainTimeoutSeconds"));
        body.finish();
        return patch;
    }

    private static @Nullable Integer count(JsonObject body, String name) {
        long value = body.number(name, 0, Integer.MAX_VALUE, -1);
        return value < 0 ? null : (int) value;
    }

    private void update(Exchange exchange) throws Problem, IOException, InterruptedException {
        JsonObject body = exchange.body();
        String image = body.textOrNull("image");
        JsonObject vm = body.objectOrNull("vm");
        body.finish();
        if (image != null && vm != null) {
            throw new Problem(
                    400, "'image' and 'vm' exclude each other; name the image inside 'vm'.");
        }
        String name = exchange.path("group");
        // Read in any case, so that a wrong name fails the request itself.
        VmDefinition present = exchange.node().groups().definition(name);
        VmDefinition members =
                vm != null
                        ? VmJson.definition(exchange, vm, home)
                        : image == null ? present : withImage(present, image);
        tasks.startWithoutVm(
                exchange,
                "update-group",
                name,
                progress ->
                        Outcome.done(
                                RecordJson.PLAIN.write(
                                        exchange.node().groups().update(name, members, progress)),
                                "group '%s' has a new revision; its members are replaced in the background."
                                        .formatted(name)));
    }

    private static VmDefinition withImage(VmDefinition vm, String image) {
        if (!(vm.spec().guest() instanceof Guest.Image old)) {
            throw new IllegalStateException("a group without an image");
        }
        return vm.withSpec(vm.spec().booting(old.from(image, old.linux())));
    }

    private void remove(Exchange exchange) throws IOException, InterruptedException {
        exchange.node().groups().remove(exchange.path("group"));
        exchange.noContent();
    }
}
