package io.queztl.docker.buildx;

import io.queztl.docker.container.Containers;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.GrpcServer;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpConnection;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import java.io.IOException;

/**
 * The two requests that become gRPC connections: on {@code /grpc} the client calls the engine, and
 * on {@code /session} the engine calls the client.
 */
public final class BuildxRoutes {
    private static final String PROTOCOL = "h2c";

    private final Containers containers;
    private final Rendezvous<GrpcClient> sessions = new Rendezvous<>("session");
    private final Rendezvous<Solve> solves = new Rendezvous<>("build");

    private BuildxRoutes(Containers containers) {
        this.containers = containers;
    }

    public static void addTo(Routes routes, Containers containers) {
        BuildxRoutes all = new BuildxRoutes(containers);
        routes.add("POST", "/grpc", all::control);
        routes.add("POST", "/session", all::session);
    }

    private void control(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        HttpConnection connection = exchange.upgrade(PROTOCOL);
        GrpcServer.run(
                new ControlService(containers, sessions, solves),
                connection.in(),
                connection.out());
    }

    private void session(HttpExchange exchange)
            throws DockerException, IOException, InterruptedException {
        HttpConnection connection = exchange.upgrade(PROTOCOL);
        Session.serve(sessions, exchange.header(Session.ID), connection.in(), connection.out());
    }
}
