package io.queztl.docker.buildx;

import io.queztl.base.CommandException;
import io.queztl.docker.build.BuildContext;
import io.queztl.docker.build.BuildJob;
import io.queztl.docker.build.BuildOptions;
import io.queztl.docker.build.BuildSources;
import io.queztl.docker.build.BuiltImage;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.GrpcException;
import io.queztl.docker.grpc.IncomingCall;
import io.queztl.docker.grpc.Message;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.ClientLogins;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One build of a client. It consists of four calls, each on its own thread:
 *
 * <pre>
 * Control.Solve     run: waits for Return, then exports the result --------------|
 * Control.Status    report: carries the progress --------------------------------|
 * LLBBridge.Solve      build: builds the images ---|
 * LLBBridge.Return                                  returned: the result or an error
 * </pre>
 *
 * A client that only wants to know the capabilities leaves out the third.
 */
final class Solve {
    private static final String FRONTEND = "dockerfile.v0";
    private static final int STATUS_SECONDS = 30;

    // Fields of Control's SolveRequest.
    private static final int REF = 1;
    private static final int DEFINITION = 2;
    private static final int EXPORTER = 3;
    private static final int EXPORTER_OPTIONS = 4;
    private static final int SESSION = 5;
    private static final int DIRECT_FRONTEND = 6;
    private static final int CACHE = 8;
    private static final int SOURCE_POLICY = 12;
    private static final int EXPORTERS = 13;
    private static final int POLICY_SESSION = 15;

    // Fields of the gateway's SolveRequest.
    private static final int GATEWAY_DEFINITION = 1;
    private static final int GATEWAY_FRONTEND = 2;

    private final ControlService service;
    private final Message request;
    private final StatusStream status;
    private final BlockingQueue<Message> returned = new ArrayBlockingQueue<>(1);
    private final CountDownLatch reporting = new CountDownLatch(1);
    private final CountDownLatch over = new CountDownLatch(1);

    private @Nullable Result result; // guarded by this

    /** The images, with the job that holds their layers. */
    private record Result(BuildJob job, List<BuiltImage> images) {}

    Solve(ControlService service, Message request) {
        this.service = service;
        this.request = request;
        status = new StatusStream(id());
    }

    String id() {
        return request.text(REF);
    }

    /** Returns the {@code SolveResponse}. */
    Message run() throws DockerException, IOException, InterruptedException {
        try {
            awaitStatusCall();
            if (!request.text(DIRECT_FRONTEND).isEmpty() || request.has(DEFINITION)) {
                throw notDockerfile();
            }
            // ReturnRequest: result, error (code, message).
            Message end = returned.take();
            if (end.has(2)) {
                Message error = end.message(2);
                throw new GrpcException((int) Math.max(1, error.number(1)), error.text(2));
            }
            return export();
        } finally {
            over.countDown();
            keep(null);
        }
    }

    /** Replaces the result. One that comes after the end is released at once. */
    private synchronized void keep(@Nullable Result next) throws IOException {
        Result last = result;
        result = next;
        if (last != null) {
            last.job.close();
        }
        if (next != null && over.getCount() == 0) {
            keep(null);
        }
    }

    /** Without that call the build is merely silent. */
    private void awaitStatusCall() throws InterruptedException {
        boolean _ = reporting.await(STATUS_SECONDS, TimeUnit.SECONDS);
    }

    private static DockerException notDockerfile() {
        return DockerException.invalid(
                "Queztl builds only Dockerfiles; it has neither BuildKit's other frontends nor LLB.");
    }

    private static DockerException hasPolicy() {
        return DockerException.invalid("source policies are not supported; remove the policy.");
    }

    /** Older clients have one, in fields of their own. */
    private List<Target> outputs() throws IOException {
        return request.has(EXPORTERS) || request.text(EXPORTER).isEmpty()
                ? Target.all(request, EXPORTERS)
                : List.of(new Target(request.text(EXPORTER), request.map(EXPORTER_OPTIONS)));
    }

    private GrpcClient session() throws GrpcException, InterruptedException {
        return service.sessions().await(request.text(SESSION));
    }

    private synchronized Message export()
            throws DockerException, IOException, InterruptedException {
        Message response = new Message();
        if (!(result instanceof Result(BuildJob job, List<BuiltImage> images))) {
            return response;
        }
        try {
            new Exports(job, images, session(), status)
                    .all(outputs(), service.builder().storesImages())
                    .forEach((name, value) -> response.put(1, name, value));
            new CacheTargets(request.message(CACHE), session(), job, status)
                    .export(images)
                    .forEach((name, value) -> response.put(1, name, value));
        } catch (CommandException | DockerException | IOException e) {
            status.end(String.valueOf(e.getMessage()));
            throw e;
        }
        return response;
    }

    /** Sends the progress on a call until the build is over. */
    void report(IncomingCall call) throws InterruptedException {
        status.sendTo(call::send);
        reporting.countDown();
        try {
            over.await();
        } finally {
            status.sendTo(null);
        }
    }

    void returned(Message end) {
        boolean _ = returned.offer(end); // only the first counts
    }

    /** Builds the images, and returns the gateway's {@code SolveResponse}. */
    Message build(Message solve) throws DockerException, IOException, InterruptedException {
        if (ImageDefinition.isRemote(solve.message(GATEWAY_DEFINITION))) {
            // buildx looks for a policy in a remote context. The build refuses one that has it.
            throw new GrpcException(
                    GrpcException.NOT_FOUND,
                    "not found: Queztl does not show clients the files of a remote context.");
        }
        if (!solve.text(GATEWAY_FRONTEND).equals(FRONTEND)) {
            throw notDockerfile();
        }
        SolveOptions options = SolveOptions.of(solve);
        // The client cannot look into an archive, so it always offers a policy for one.
        if (request.bytes(SOURCE_POLICY).length > 0
                || request.has(POLICY_SESSION) && !options.all().containsKey("context")) {
            throw hasPolicy();
        }
        awaitStatusCall();
        Session session = new Session(session(), ClientLogins.NONE);
        BuildJob job = new BuildJob(service.containers(), session);
        List<BuiltImage> images = null;
        try {
            images = build(options, session, job);
        } catch (CommandException | DockerException | DockerfileException | IOException e) {
            status.end(String.valueOf(e.getMessage()));
            throw e;
        } finally {
            if (images == null) {
                job.close();
            }
        }
        keep(new Result(job, images));
        status.end("");
        // SolveResponse: a Result that is one Ref (id, definition).
        String name = service.results().add(images);
        Message reference = new Message().add(1, name).add(2, ImageDefinition.of(name));
        return new Message().add(3, new Message().add(3, reference));
    }

    private List<BuiltImage> build(SolveOptions options, Session session, BuildJob job)
            throws DockerException, IOException, InterruptedException {
        BuildSources sources = job.sources();
        Map<String, BuildContext> folders = new HashMap<>();
        for (Map.Entry<String, String> each : options.folders().entrySet()) {
            folders.put(each.getKey(), folder(each.getValue(), options, sources));
        }
        status.begin("[internal] load build definition from " + options.dockerfile());
        CacheTargets caches =
                new CacheTargets(request.message(CACHE), session.connection(), job, status);
        BuildOptions all =
                options.forBuilder(
                        service.builder(),
                        folders,
                        service.results(),
                        caches.options(options::isCached));
        Exports.check(outputs(), all.platforms().size(), service.builder().storesImages());
        List<Instruction> file;
        if (!options.url().isEmpty()) {
            file = sources.fetch(options.url(), options.dockerfile());
        } else if (options.upload().isEmpty()) {
            ClientFolder context = folder("context", options, sources);
            file = folder("dockerfile", options, sources).dockerfile(options.dockerfile(), context);
            sources.context(context);
        } else {
            try (InputStream archive = session.upload(options.upload())) {
                file = sources.receive(archive, options.dockerfile());
            }
        }
        if (options.all().containsKey("context") && sources.has(options.dockerfile() + ".rego")) {
            throw hasPolicy();
        }
        return job.run(file, Exports.adjusted(all, outputs()), status);
    }

    /** Targets of one bake that have the same folder share a session for it. */
    private ClientFolder folder(String name, SolveOptions options, BuildSources sources)
            throws GrpcException, InterruptedException {
        String session =
                options.all().getOrDefault("local-sessionid:" + name, request.text(SESSION));
        return new ClientFolder(service.sessions().await(session), name, sources.spool());
    }
}
