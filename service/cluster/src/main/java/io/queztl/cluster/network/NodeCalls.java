package io.queztl.cluster.network;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import java.io.IOException;
import java.util.Collection;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Calls the {@link NodeNetworks} of several members at once. */
record NodeCalls(Cluster cluster) {
    @FunctionalInterface
    interface Call<T> {
        T on(NodeNetworks node) throws IOException, InterruptedException;
    }

    @FunctionalInterface
    interface Action {
        void on(NodeNetworks node) throws IOException, InterruptedException;
    }

    @FunctionalInterface
    interface Work<T> {
        T run() throws IOException, InterruptedException;
    }

    NodeNetworks of(String node) {
        return cluster.peers().service(node, NodeNetworks.class);
    }

    Collection<String> members() {
        return cluster.store().current().members().keySet();
    }

    /** Returns the answers by node. Other nodes that are silent are left out. */
    <T> SortedMap<String, T> ask(Collection<String> nodes, Call<T> call)
            throws InterruptedException {
        SortedMap<String, Future<T>> calls = new TreeMap<>();
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
        try {
            for (String node : nodes) {
                if (node.equals(cluster.self()) || cluster.health().apply(node) != null) {
                    calls.put(node, threads.submit(() -> call.on(of(node))));
                }
            }
            SortedMap<String, T> answers = new TreeMap<>();
            for (Map.Entry<String, Future<T>> each : calls.entrySet()) {
                try {
                    answers.put(each.getKey(), each.getValue().get());
                } catch (ExecutionException e) {
                    CommandException failure =
                            classify(e.getCause() instanceof Exception cause ? cause : e);
                    if (failure.code() != ErrorCode.UNAVAILABLE
                            || each.getKey().equals(cluster.self())) {
                        throw failure;
                    }
                }
            }
            return answers;
        } finally {
            threads.shutdownNow();
        }
    }

    /** Like {@link #ask}, without answers. */
    void tell(Collection<String> nodes, Action action) throws InterruptedException {
        ask(
                nodes,
                node -> {
                    action.on(node);
                    return true;
                });
    }

    /** Runs work for an interface that declares no checked exceptions. */
    static <T> T unchecked(Work<T> work) {
        try {
            return work.run();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CommandException(
                    ErrorCode.UNAVAILABLE, "the change of networks was interrupted.", e);
        } catch (IOException e) {
            throw classify(e);
        }
    }

    private static CommandException classify(Exception e) {
        return e instanceof CommandException known
                ? known
                : new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "cannot set up the cluster's networks: %s.".formatted(e.getMessage()),
                        e);
    }
}
