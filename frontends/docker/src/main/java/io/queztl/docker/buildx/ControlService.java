package io.queztl.docker.buildx;

import io.queztl.base.CommandException;
import io.queztl.base.QueztlVersion;
import io.queztl.docker.build.CachePrune;
import io.queztl.docker.build.CacheRecord;
import io.queztl.docker.container.Containers;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.GrpcException;
import io.queztl.docker.grpc.GrpcServer;
import io.queztl.docker.grpc.IncomingCall;
import io.queztl.docker.grpc.Message;
import io.queztl.docker.http.DockerException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** BuildKit's services {@code Control} and {@code LLBBridge}, as far as builds need them. */
record ControlService(
        Containers containers,
        Builder builder,
        Rendezvous<GrpcClient> sessions,
        Rendezvous<Solve> solves,
        RecentResults results)
        implements GrpcServer.Service {
    private static final String CONTROL = "moby.buildkit.v1.Control/";
    private static final String GATEWAY = "moby.buildkit.v1.frontend.LLBBridge/";

    /** What a client checks for before it sends the calls of a build. */
    private static final List<String> CAPABILITIES =
            List.of(
                    "solve.base",
                    "return",
                    "returnmap",
                    "importcaches",
                    "proto.refarray",
                    "reference.output",
                    "frontend.inputs",
                    "frontend.caps",
                    "gateway.solve.metadata",
                    "gateway.solve.evaluate",
                    "gateway.evaluate");

    /**
     * What buildx checks for before it sends some options, or looks for a policy in a remote
     * context.
     */
    private static final List<String> LLB_CAPABILITIES =
            List.of(
                    "exporter.multiple",
                    "gc.freespacefilter",
                    "constraints",
                    "platform",
                    "meta.description",
                    "file.base",
                    "source.image",
                    "source.http",
                    "source.git",
                    "source.git.fullurl",
                    "source.git.subdir",
                    "source.git.keepgitdir",
                    "source.git.httpauth",
                    "source.git.knownsshhosts",
                    "source.git.mountsshsock");

    /** The client puts this label's value in the place of {@code host-gateway}. */
    private static final String GATEWAY_LABEL =
            "org.mobyproject.buildkit.worker.moby.host-gateway-ip";

    /**
     * Without this label, buildx refuses several platforms and most types of {@code --cache-to}.
     */
    private static final String SNAPSHOTTER_LABEL = "org.mobyproject.buildkit.worker.snapshotter";

    private static final Pattern FILTER = Pattern.compile("(id|type)(==|!=|~=)\"?([\\w.-]*)\"?");

    @Override
    public void handle(IncomingCall call) throws IOException, InterruptedException {
        try {
            switch (call.method()) {
                case CONTROL + "Info" -> call.send(new Message().add(1, version()));
                case CONTROL + "ListWorkers" -> call.send(new Message().add(1, worker()));
                case CONTROL + "Solve" -> call.send(solve(call.request()));
                case CONTROL + "Status" -> solves.await(call.request().text(1)).report(call);
                case CONTROL + "Session" -> session(call);
                case CONTROL + "DiskUsage" -> call.send(usage(call.request()));
                case CONTROL + "Prune" -> prune(call);
                case GATEWAY + "Ping" -> call.send(pong());
                case GATEWAY + "Solve" -> call.send(solveOf(call).build(call.request()));
                // A build is complete when its call returns.
                case GATEWAY + "Evaluate" -> call.send(new Message());
                case GATEWAY + "Return" -> {
                    solveOf(call).returned(call.request());
                    call.send(new Message());
                }
                default ->
                        throw new GrpcException(
                                GrpcException.UNIMPLEMENTED,
                                "Queztl builds Dockerfiles without BuildKit, and does not have its call %s."
                                        .formatted(DockerfileException.shown(call.method())));
            }
        } catch (CommandException | DockerException | DockerfileException e) {
            throw new GrpcException(GrpcException.UNKNOWN, String.valueOf(e.getMessage()));
        }
    }

    /** A session whose connection is carried in the messages of a call. */
    private void session(IncomingCall call) throws IOException, InterruptedException {
        InputStream in = new PieceStream(() -> Session.bytes(call.receive()));
        OutputStream out =
                new OutputStream() {
                    @Override
                    public void write(int b) throws IOException {
                        write(new byte[] {(byte) b}, 0, 1);
                    }

                    @Override
                    public void write(byte[] bytes, int start, int length) throws IOException {
                        call.send(
                                new Message()
                                        .add(1, Arrays.copyOfRange(bytes, start, start + length)));
                    }
                };
        Session.serve(sessions, call.metadata(Session.ID), in, out);
    }

    private Solve solveOf(IncomingCall call) throws GrpcException, InterruptedException {
        return solves.await(call.metadata("buildkit-controlapi-buildid"));
    }

    private Message solve(Message request)
            throws DockerException, IOException, InterruptedException {
        Solve solve = new Solve(this, request);
        solves.add(solve.id(), solve);
        try {
            return solve.run();
        } finally {
            solves.remove(solve.id());
        }
    }

    /** {@code BuildkitVersion}: package, version. */
    private static Message version() {
        return new Message().add(1, "queztl").add(2, "Queztl " + QueztlVersion.TEXT);
    }

    /** {@code WorkerRecord}: id, labels, platforms, version. */
    private static Message worker() {
        return new Message()
                .add(1, "queztl")
                .put(2, GATEWAY_LABEL, SolveOptions.HOST_GATEWAY)
                .put(2, SNAPSHOTTER_LABEL, "queztl")
                .add(3, new Message().add(1, "amd64").add(2, "linux"))
                .add(5, version());
    }

    /** {@code PongResponse}: capabilities (id, enabled) of the gateway and of LLB, workers. */
    private static Message pong() {
        Message pong = new Message();
        CAPABILITIES.forEach(name -> pong.add(1, new Message().add(1, name).add(2, 1)));
        LLB_CAPABILITIES.forEach(name -> pong.add(2, new Message().add(1, name).add(2, 1)));
        return pong.add(3, worker());
    }

    private Message usage(Message request) throws DockerException, IOException {
        Message response = new Message();
        CacheRecord.list(containers.node().home()).stream()
                .filter(filters(request))
                .forEach(each -> response.add(1, usage(each)));
        return response;
    }

    /** An entry must match one filter of a request, and all parts of that. */
    private static Predicate<CacheRecord> filters(Message request) throws DockerException {
        Predicate<CacheRecord> any = _ -> request.texts(1).isEmpty();
        for (String filter : request.texts(1)) {
            Predicate<CacheRecord> all = _ -> true;
            for (String part : SolveOptions.list(filter)) {
                Matcher found = FILTER.matcher(part);
                if (!found.matches()) {
                    throw DockerException.invalid(
                            "invalid filter '%s': expected until, id or type."
                                    .formatted(DockerfileException.shown(part)));
                }
                all =
                        all.and(each -> {
                            String value = found.group(1).equals("id") ? each.id() : each.type();
                            return found.group(2).equals("~=")
                                    ? value.contains(found.group(3))
                                    : value.equals(found.group(3)) == found.group(2).equals("==");
                        });
            }
            any = any.or(all);
        }
        return any;
    }

    /** {@code UsageRecord}: id, size, created, last used, count of uses, type. */
    private static Message usage(CacheRecord record) {
        return new Message()
                .add(1, record.id())
                .add(4, record.bytes())
                .add(6, record.created())
                .add(7, record.used())
                .add(8, 1)
                .add(10, record.type());
    }

    private void prune(IncomingCall call) throws DockerException, IOException {
        // PruneRequest: filters, all, an age, and the reserved, largest and free space.
        Message request = call.request();
        CachePrune prune =
                new CachePrune(
                        request.number(3) == 0
                                ? Instant.MAX
                                : Instant.now().minusNanos(request.number(3)),
                        filters(request),
                        request.number(4),
                        request.number(5),
                        request.number(6));
        for (CacheRecord each : prune.run(containers)) {
            call.send(usage(each));
        }
    }
}
