package io.queztl.docker;

import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.Json;
import io.queztl.docker.cluster.ContainerQuery;
import io.queztl.docker.cluster.ContainerState;
import io.queztl.docker.cluster.Engine;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.ContainerList;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.stream.OutputFeed;
import io.queztl.store.vm.OutputReader;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The containers of this node, for its own routes and for the engines of other nodes. */
final class LocalEngine implements Engine {
    private final Containers containers;
    private final Path socket;

    LocalEngine(Containers containers, Path socket) {
        this.containers = containers;
        this.socket = socket;
    }

    private static CommandException failure(DockerException e) {
        ErrorCode code =
                switch (e.status()) {
                    case DockerException.NOT_FOUND -> ErrorCode.NOT_FOUND;
                    case DockerException.CONFLICT -> ErrorCode.CONFLICT;
                    default -> ErrorCode.INVALID_ARGUMENT;
                };
        return new CommandException(code, String.valueOf(e.getMessage()), e);
    }

    @Override
    public @Nullable ContainerState find(String name) {
        Container container = containers.find(name);
        return container == null ? null : container.state();
    }

    @Override
    public String list(ContainerQuery query, List<String> ids) throws IOException {
        Set<String> requested = Set.copyOf(ids);
        List<Container> candidates =
                containers.list().stream().filter(each -> requested.contains(each.id())).toList();
        try {
            return Json.write(ContainerList.matching(containers, candidates, query));
        } catch (DockerException e) {
            throw failure(e);
        }
    }

    @Override
    public void remove(String id, boolean force) throws InterruptedException {
        try {
            Container container = containers.get(id);
            containers.remove(container, force);
            if (force) {
                containers.removeVolumes(container);
            }
        } catch (DockerException e) {
            throw failure(e);
        }
    }

    @Override
    public @Nullable Integer awaitExit(String id, long before) throws InterruptedException {
        return containers.awaitExit(id, before);
    }

    @Override
    public void awaitAbsence(String id) throws InterruptedException {
        containers.awaitAbsence(id);
    }

    private OutputReader reader(String id) throws IOException {
        try {
            return new OutputReader(containers.get(id).vm());
        } catch (DockerException e) {
            throw failure(e);
        }
    }

    @Override
    public OutputSize measure(String id, Instant since, boolean output, boolean errors)
            throws IOException {
        try (OutputReader reader = reader(id)) {
            return OutputFeed.measure(reader, since, output, errors);
        }
    }

    @Override
    public VmStream output(String id, long position, @Nullable Long before) throws IOException {
        OutputReader reader = reader(id);
        reader.position(Math.max(position, reader.position()));
        return new OutputFeed(reader, this, id, before);
    }

    @Override
    public VmStream connect() throws IOException {
        return new SocketStream(socket);
    }
}
