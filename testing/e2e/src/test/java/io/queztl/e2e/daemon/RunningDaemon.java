package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFolders;
import java.io.BufferedReader;
import java.nio.file.Files;

/** A daemon with a port of this host, and how it is asked. */
public record RunningDaemon(Process process, Api api) {
    public static RunningDaemon start(OwnFolders own) throws Exception {
        Process process = own.builder("daemon", "--listen", "127.0.0.1:0").start();
        BufferedReader said = process.errorReader();
        String line = said.readLine();
        while (line != null && !line.contains("http://")) {
            line = said.readLine();
        }
        assertThat(line).contains("http://127.0.0.1:");
        String address = line.replaceFirst(".*(http://[^/]*)/.*", "$1");
        String token = Files.readString(own.folder().resolve("queztl/daemon/token")).strip();
        return new RunningDaemon(process, new Api(address, token));
    }

    long pid() {
        return process.pid();
    }

    public void kill() {
        process.destroyForcibly();
        process.onExit().join();
    }
}
