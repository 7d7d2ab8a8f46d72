package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.MiB;
import io.queztl.RestartPolicy;
import io.queztl.Vm;
import io.queztl.VmHost;
import io.queztl.api.ForkOptions;
import io.queztl.api.Node;
import io.queztl.base.json.Json;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.RawHttp;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The operations of {@link FrontEndsTest}, as a user of each front end writes them. */
interface FrontEnd {
    void create(String vm, String image, List<String> command, int memoryMiB) throws Exception;

    void start(String vm) throws Exception;

    /** Sets the CPU shares, and the restart policy {@code on-failure:RETRIES}. */
    void update(String vm, int shares, int retries) throws Exception;

    void updateMemory(String vm, int memoryMiB) throws Exception;

    void snapshot(String vm, String snapshot) throws Exception;

    void fork(String vm) throws Exception;

    void stop(String vm, int graceSeconds) throws Exception;

    void remove(String vm) throws Exception;

    /** The {@code queztl} command, which creates a VM only by running it. */
    record CommandLine(OwnFolders own) implements FrontEnd {
        @Override
        public void create(String vm, String image, List<String> command, int memoryMiB)
                throws Exception {
            List<String> line =
                    new ArrayList<>(
                            List.of("run", "-d", "--name", vm, "-m", memoryMiB + "M", image));
            line.addAll(command);
            own.done(line.toArray(String[]::new));
        }

        @Override
        public void start(String vm) throws Exception {
            own.done("start", vm);
        }

        @Override
        public void update(String vm, int shares, int retries) throws Exception {
            own.done(
                    "update",
                    "--cpu-shares",
                    "" + shares,
                    "--restart",
                    "on-failure:" + retries,
                    vm);
        }

        @Override
        public void updateMemory(String vm, int memoryMiB) throws Exception {
            own.done("update", "-m", memoryMiB + "M", vm);
        }

        @Override
        public void snapshot(String vm, String snapshot) throws Exception {
            own.done("snapshot", vm, snapshot);
        }

        @Override
        public void fork(String vm) throws Exception {
            own.done("fork", vm);
        }

        @Override
        public void stop(String vm, int graceSeconds) throws Exception {
            own.done("stop", "-t", "" + graceSeconds, vm);
        }

        @Override
        public void remove(String vm) throws Exception {
            own.done("rm", vm);
        }
    }

    /** The daemon's REST API. */
    record Rest(Api api) implements FrontEnd {
        /** Without it, a long operation returns a task that is still running. */
        private static final String WAIT = "wait=600";

        private void send(String method, String path, Map<String, ?> body) throws Exception {
            api.done(method, "/v1/vms" + path, Json.write(body));
        }

        @Override
        public void create(String vm, String image, List<String> command, int memoryMiB)
                throws Exception {
            send(
                    "POST",
                    "",
                    Map.of(
                            "name",
                            vm,
                            "image",
                            image,
                            "command",
                            command,
                            "memory",
                            memoryMiB + "M",
                            "start",
                            false));
        }

        @Override
        public void start(String vm) throws Exception {
            api.done("POST", "/v1/vms/" + vm + "/start?" + WAIT);
        }

        @Override
        public void update(String vm, int shares, int retries) throws Exception {
            send(
                    "PATCH",
                    "/" + vm,
                    Map.of("limits", "shares=" + shares, "restart", "on-failure:" + retries));
        }

        @Override
        public void updateMemory(String vm, int memoryMiB) throws Exception {
            send("PATCH", "/" + vm, Map.of("memory", memoryMiB + "M"));
        }

        @Override
        public void snapshot(String vm, String snapshot) throws Exception {
            send("POST", "/" + vm + "/snapshot?" + WAIT, Map.of("name", snapshot));
        }

        @Override
        public void fork(String vm) throws Exception {
            send("POST", "/" + vm + "/fork?" + WAIT, Map.of());
        }

        @Override
        public void stop(String vm, int graceSeconds) throws Exception {
            api.done("POST", "/v1/vms/" + vm + "/stop?" + WAIT + "&timeout=" + graceSeconds);
        }

        @Override
        public void remove(String vm) throws Exception {
            api.done("DELETE", "/v1/vms/" + vm);
        }
    }

    /** Docker's API. It has no snapshots and no forks, so those go through the node. */
    record Docker(Path socket, Node node) implements FrontEnd {
        /** Docker's memory is that of the container; its VM has 64 MiB more for the kernel. */
        private static long containerBytes(int memoryMiB) {
            return (memoryMiB - 64L) << 20;
        }

        /** Returns the body of a successful response. */
        String send(String request, String body) throws IOException {
            String answer =
                    RawHttp.ask(UnixDomainSocketAddress.of(socket), RawHttp.request(request, body));
            assertThat(answer).as(request).startsWith("HTTP/1.1 20");
            return answer.substring(answer.indexOf("\r\n\r\n")).strip();
        }

        @Override
        public void create(String vm, String image, List<String> command, int memoryMiB)
                throws IOException {
            Map<String, ?> host = Map.of("Memory", containerBytes(memoryMiB));
            send(
                    "POST /containers/create?name=" + vm,
                    Json.write(Map.of("Image", image, "Cmd", command, "HostConfig", host)));
        }

        @Override
        public void start(String vm) throws IOException {
            send("POST /containers/" + vm + "/start", "");
        }

        @Override
        public void update(String vm, int shares, int retries) throws IOException {
            Map<String, ?> policy =
                    Map.of("Name", "on-failure", "MaximumRetryCount", (long) retries);
            send(
                    "POST /containers/" + vm + "/update",
                    Json.write(Map.of("CpuShares", (long) shares, "RestartPolicy", policy)));
        }

        @Override
        public void updateMemory(String vm, int memoryMiB) throws IOException {
            send(
                    "POST /containers/" + vm + "/update",
                    Json.write(Map.of("Memory", containerBytes(memoryMiB))));
        }

        @Override
        public void snapshot(String vm, String snapshot) {
            node.snapshots().take(vm, snapshot, false);
        }

        @Override
        public void fork(String vm) throws Exception {
            node.snapshots().fork(vm, ForkOptions.of(1), line -> {});
        }

        @Override
        public void stop(String vm, int graceSeconds) throws IOException {
            send("POST /containers/" + vm + "/stop?t=" + graceSeconds, "");
        }

        @Override
        public void remove(String vm) throws IOException {
            send("DELETE /containers/" + vm, "");
        }
    }

    /** The package {@code io.queztl}. */
    record Library(VmHost host, Map<String, Vm> vms) implements FrontEnd {
        Library(VmHost host) {
            this(host, new HashMap<>());
        }

        private Vm named(String vm) {
            return Objects.requireNonNull(vms.get(vm), vm);
        }

        @Override
        public void create(String vm, String image, List<String> command, int memoryMiB) {
            vms.put(
                    vm,
                    host.builder()
                            .name(vm)
                            .image(image)
                            .command(command.toArray(String[]::new))
                            .memory(MiB.of(memoryMiB))
                            .build()
                            .create());
        }

        @Override
        public void start(String vm) {
            named(vm).start();
        }

        @Override
        public void update(String vm, int shares, int retries) {
            named(vm).limit("shares=" + shares);
            named(vm).restartPolicy(RestartPolicy.onFailure(retries));
        }

        @Override
        public void updateMemory(String vm, int memoryMiB) {
            named(vm).resize(1, MiB.of(memoryMiB));
        }

        @Override
        public void snapshot(String vm, String snapshot) {
            named(vm).snapshot(snapshot);
        }

        @Override
        public void fork(String vm) {
            Vm copy = named(vm).fork();
            vms.put(copy.name(), copy);
        }

        @Override
        public void stop(String vm, int graceSeconds) {
            named(vm).stop(Duration.ofSeconds(graceSeconds));
        }

        @Override
        public void remove(String vm) {
            named(vm).close();
        }
    }
}
