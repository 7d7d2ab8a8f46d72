package io.queztl.cli;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostSupport;
import io.queztl.base.process.Privileges;
import io.queztl.base.process.ProcessLog;
import io.queztl.base.process.ProcessText;
import io.queztl.cli.access.RemoteChoice;
import io.queztl.images.disk.Images;
import io.queztl.runner.CrashHandler;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.VmRunner;
import io.queztl.store.pool.Pool;
import java.util.Set;

/** The {@code queztl} command. */
public final class Main {
    /** Commands that start VMs, or the daemon that does. */
    private static final Set<String> STARTING_VMS =
            Set.of("run", "start", "restart", "restore", "fork", "pool", "daemon", "docker", "web");

    private Main() {}

    /** Runs one command, and exits with its status. */
    public static void main(String[] arguments) {
        CrashHandler.install();
        Home home = new Home(System.getenv());
        ProcessLog.readLevel(home);
        ProcessLog.ofCommand();
        String problem = HostSupport.problem();
        boolean here =
                !RemoteChoice.isPossible(home, arguments)
                        || RemoteChoice.of(home, arguments).remote() == null;
        if (here && problem != null && startsVms(arguments)) {
            System.err.println("queztl: " + problem + ".");
            System.exit(ExitStatus.HOST);
        }
        Privileges.ofCommand(home);
        Images.setEnvironment(home.environment());
        if (here && problem == null && probablyRunsVm(home, arguments)) {
            VmRunner.prepare();
        }
        System.exit(Cli.run(home, ProcessText.arguments(arguments)));
    }

    private static boolean startsVms(String[] arguments) {
        return arguments.length > 0
                && STARTING_VMS.contains(arguments[0])
                && !(arguments.length == 2 && Set.of("-h", "--help").contains(arguments[1]));
    }

    /** Guesses, before the arguments are parsed, whether a VM will run in this process. */
    private static boolean probablyRunsVm(Home home, String[] arguments) {
        if (arguments.length < 2 || arguments[1].equals("-d")) {
            return false;
        }
        return arguments[0].equals("restore") || arguments[0].equals("run") && !Pool.any(home);
    }
}
