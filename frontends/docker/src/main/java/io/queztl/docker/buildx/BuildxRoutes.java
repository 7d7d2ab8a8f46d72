package io.queztl.docker.buildx;

import io.queztl.docker.build.BuildRoutes;
import io.queztl.docker.container.Containers;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.GrpcServer;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * The requests of clients that expect BuildKit. Two become gRPC connections: on {@code /grpc} the
 * client calls the engine, and on {@code /session} the engine calls the client.
 */
public final class BuildxRoutes {
    private static final String PROTOCOL = "h2c";

    private final Containers containers;
    private final Rendezvous<GrpcClient> sessions = new Rendezvous<>("session");
    private final Rendezvous<Solve> solves = new Rendezvous<>("build");
    private final RecentResults results = new RecentResults();

    public BuildxRoutes(Containers containers) {
        this.containers = containers;
    }

    /** Adds them, and those of the classic builder, which share a path with them. */
    public void addTo(Routes routes) {
        BuildRoutes.addTo(
                routes,
                containers,
                exchange -> new TracedBuild(containers, sessions, exchange).run());
        routes.add("POST", "/grpc", this::control);
        routes.add("POST", "/session", this::session);
    }

    private void control(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        HttpConnection connection = exchange.upgrade(PROTOCOL);
        serve(Builder.ENGINE, connection.in(), connection.out());
    }

    /** Answers BuildKit's calls on a connection until it ends. */
    public void serve(Builder builder, InputStream in, OutputStream out)
            throws IOException, InterruptedException {
        GrpcServer.run(new ControlService(containers, builder, sessions, solves, results), in, out);
    }

    private void session(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        HttpConnection connection = exchange.upgrade(PROTOCOL);
        Session.serve(sessions, exchange.header(Session.ID), connection.in(), connection.out());
    }
}
