package io.queztl.api;

import io.queztl.base.files.Home;
import java.io.PrintStream;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** The daemon. It has a module of its own, so that other commands load no web server. */
public interface DaemonService {
    /**
     * The daemon's options.
     *
     * @param address {@code HOST:PORT} to listen on besides the private socket, or null
     * @param certificate a PEM file with certificates, or null for no TLS
     * @param key a PEM file with the private key
     * @param idle exit after a while without work
     * @param starts how many VMs start at a time; 0 for a default that suits the host
     * @param waiting how many more starts may be queued
     * @param jsonLog log one JSON object per line, including the events of VMs
     */
    record Options(
            @Nullable String address,
            @Nullable Path certificate,
            @Nullable Path key,
            boolean idle,
            int starts,
            int waiting,
            boolean jsonLog) {}

    /**
     * Runs the daemon until it is terminated.
     *
     * @param err receives the log
     * @throws CommandException if it cannot run
     */
    void run(Home home, Options options, PrintStream err) throws InterruptedException;
}
