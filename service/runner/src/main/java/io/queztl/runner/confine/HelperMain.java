package io.queztl.runner.confine;

import io.queztl.api.control.ControlException;
import io.queztl.api.control.RelayedRequest;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.ProcessLog;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import io.queztl.runner.control.Descriptions;
import io.queztl.runner.cpu.TranslationWriter;
import io.queztl.runner.gpu.GpuServices;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/**
 * Does one job that needs Java, and that a runner is not trusted with ({@code
 * docs/inside/confinement.md}).
 */
public final class HelperMain {
    private HelperMain() {}

    /**
     * The arguments are the runner's PID, {@code NAME=VALUE} for the variables that name its
     * folders, and the job.
     */
    public static void main(String[] arguments)
            throws IOException, ControlException, InterruptedException {
        Map<String, String> environment = new HashMap<>();
        for (int i = 1; i < arguments.length - 1; i++) {
            String[] variable = arguments[i].split("=", 2);
            environment.put(variable[0], variable[1]);
        }
        Home home = new Home(environment);
        ProcessLog.readLevel(home);
        ProcessLog.ofService(null);
        String job = arguments[arguments.length - 1];
        Log.debugf(HelperMain.class, "job %s for process %s", job, arguments[0]);
        String[] words = job.split(" ", 2);
        switch (words[0]) {
            case "describe" -> {
                long runner = Long.parseLong(arguments[0]);
                String answer =
                        Descriptions.writeProposal(home, runner, Path.of(words[1]), System.in);
                DescriptorSocket.of(1).send(answer.getBytes(StandardCharsets.UTF_8));
            }
            case "grant" ->
                    RelayedRequest.grant(
                            RuntimeFolder.of(home),
                            Long.parseLong(arguments[0]),
                            System.in,
                            System.out);
            case "translate" -> TranslationWriter.add(home, System.in);
            case "compile" -> GpuServices.serveCompiler(home, System.in, System.out);
            default -> throw new IllegalArgumentException("unknown job " + job);
        }
    }
}
