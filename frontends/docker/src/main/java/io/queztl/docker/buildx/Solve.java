package io.queztl.docker.buildx;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.docker.build.Build;
import io.queztl.docker.build.BuildContext;
import io.queztl.docker.build.BuildOptions;
import io.queztl.docker.build.BuildSources;
import io.queztl.docker.container.Containers;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.GrpcException;
import io.queztl.docker.grpc.IncomingCall;
import io.queztl.docker.grpc.Message;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.BuildDisks;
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
 * Control.Solve     run: waits for Return, then names the image -----------------|
 * Control.Status    report: carries the progress --------------------------------|
 * LLBBridge.Solve      build: builds the image ----|
 * LLBBridge.Return                                  returned: the image or an error
 * </pre>
 *
 * A client that only wants to know the capabilities leaves out the third.
 */
final class Solve {
    private static final String FRONTEND = "dockerfile.v0";
    private static final int STATUS_SECONDS = 30;

    /** The exporters that send files to the client. */
    private static final String FILES = "local|tar";

    // Fields of Control's SolveRequest.
    private static final int REF = 1;
    private static final int DEFINITION = 2;
    private static final int EXPORTER = 3;
    private static final int EXPORTER_OPTIONS = 4;
    private static final int SESSION = 5;
    private static final int DIRECT_FRONTEND = 6;
    private static final int CACHE = 8;
    private static final int SOURCE_POLICY = 12;
    private static final int POLICY_SESSION = 15;

    // Fields of CacheOptions.
    private static final int CACHE_EXPORTS = 4;

    // Fields of the gateway's SolveRequest.
    private static final int GATEWAY_DEFINITION = 1;
    private static final int GATEWAY_FRONTEND = 2;

    private final Containers containers;
    private final Rendezvous<GrpcClient> sessions;
    private final Message request;
    private final StatusStream status;
    private final BlockingQueue<Message> returned = new ArrayBlockingQueue<>(1);
    private final CountDownLatch reporting = new CountDownLatch(1);
    private final CountDownLatch over = new CountDownLatch(1);
    private volatile StoredImages.@Nullable Stored image;

    /** The ids of the images before a build that is to leave none. */
    private volatile List<String> earlier = List.of();

    Solve(Containers containers, Rendezvous<GrpcClient> sessions, Message request) {
        this.containers = containers;
        this.sessions = sessions;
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
            StoredImages.Stored built = image;
            return built == null || request.text(EXPORTER).isEmpty()
                    ? new Message()
                    : request.text(EXPORTER).matches(FILES) ? exportFiles(built) : export(built);
        } finally {
            over.countDown();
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

    private Message export(StoredImages.Stored built) throws IOException {
        List<String> tags = SolveOptions.list(request.map(EXPORTER_OPTIONS).get("name"));
        status.begin("exporting to image");
        status.done("writing image " + built.id());
        List<String> names = Build.tag(containers.images(), built, tags);
        for (String name : names) {
            status.done("naming to " + name);
        }
        status.end("");
        return new Message()
                .put(1, "containerimage.digest", built.id())
                .put(1, "containerimage.config.digest", built.id())
                .put(1, "image.name", String.join(",", names));
    }

    private Message exportFiles(StoredImages.Stored built)
            throws IOException, InterruptedException {
        status.begin("exporting to client");
        try {
            FileExport.send(
                    built.image(),
                    request.text(EXPORTER).equals("tar"),
                    sessions.await(request.text(SESSION)));
        } finally {
            for (String name : earlier.contains(built.id()) ? List.<String>of() : built.names()) {
                if (name.matches(StoredImages.UNNAMED)) {
                    containers.images().store().remove(ImageReference.parse(name));
                }
            }
        }
        status.end("");
        return new Message();
    }

    /** Sends the progress on a call until the build is over. */
    void report(IncomingCall call) throws InterruptedException {
        status.sendTo(call);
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

    /** Builds the image, and returns the gateway's {@code SolveResponse}. */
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
        if (!request.text(EXPORTER).matches("|moby|image|" + FILES)) {
            throw DockerException.invalid(
                    "--output type=%s is not supported; use type=local or type=tar, or export the image with 'docker save'."
                            .formatted(DockerfileException.shown(request.text(EXPORTER))));
        }
        SolveOptions options = SolveOptions.of(solve);
        // The client cannot look into an archive, so it always offers a policy for one.
        if (request.bytes(SOURCE_POLICY).length > 0
                || request.has(POLICY_SESSION) && !options.all().containsKey("context")) {
            throw hasPolicy();
        }
        awaitStatusCall();
        StoredImages.Stored built;
        try {
            if (request.text(EXPORTER).matches(FILES)) {
                earlier = containers.images().list().stream().map(StoredImages.Stored::id).toList();
            }
            built = build(options);
            status.end("");
        } catch (CommandException | DockerException | DockerfileException | IOException e) {
            status.end(String.valueOf(e.getMessage()));
            throw e;
        }
        image = built;
        // SolveResponse: a Result that is one Ref (id, definition).
        Message reference = new Message().add(1, built.id()).add(2, ImageDefinition.of(built.id()));
        return new Message().add(3, new Message().add(3, reference));
    }

    private StoredImages.Stored build(SolveOptions options)
            throws DockerException, IOException, InterruptedException {
        Session session = new Session(sessions.await(request.text(SESSION)));
        try (BuildDisks disks = BuildDisks.in(containers.images().steps());
                BuildSources sources = new BuildSources(disks, containers.node().home())) {
            Map<String, BuildContext> folders = new HashMap<>();
            for (Map.Entry<String, String> each : options.folders().entrySet()) {
                folders.put(each.getKey(), folder(each.getValue(), options, sources));
            }
            BuildOptions all = options.forBuilder(folders);
            status.begin("[internal] load build definition from " + options.dockerfile());
            if (request.message(CACHE).has(CACHE_EXPORTS)) {
                status.warning("--cache-to is not applied: the build cache stays on this host.");
            }
            List<Instruction> file;
            if (!options.url().isEmpty()) {
                file = sources.fetch(options.url(), options.dockerfile());
            } else if (options.upload().isEmpty()) {
                ClientFolder context = folder("context", options, sources);
                file =
                        folder("dockerfile", options, sources)
                                .dockerfile(options.dockerfile(), context);
                sources.context(context);
            } else {
                try (InputStream archive = session.upload(options.upload())) {
                    file = sources.receive(archive, options.dockerfile());
                }
            }
            if (options.all().containsKey("context")
                    && sources.has(options.dockerfile() + ".rego")) {
                throw hasPolicy();
            }
            return new Build(containers, disks, sources, all, session, status).run(file);
        }
    }

    /** Targets of one bake that have the same folder share a session for it. */
    private ClientFolder folder(String name, SolveOptions options, BuildSources sources)
            throws GrpcException, InterruptedException {
        String session =
                options.all().getOrDefault("local-sessionid:" + name, request.text(SESSION));
        return new ClientFolder(sessions.await(session), name, sources.spool());
    }
}
