package io.queztl.node.link;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.process.NameCache;
import io.queztl.base.process.NodeLog;
import io.queztl.base.process.OpenJars;
import io.queztl.base.process.ProcessLog;
import io.queztl.base.tls.Identity;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.linux.Terminal;
import io.queztl.node.DaemonClient;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.network.NetworkFolders;
import io.queztl.store.network.NetworkPlan;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The process of a {@link Link}. It follows the node's {@link NetworkPlan}, restarts a daemon that
 * has crashed, and exits when the node leaves its cluster or its folders are deleted. Its standard
 * error is the link's log.
 */
public final class LinkMain {
    private static final int STEP_MILLIS = 50;

    /** The daemon takes the lock for an instant to see whether a link runs. */
    private static final int LOCK_ATTEMPTS = 5;

    /** A daemon is checked this often, and restarted if it is dead twice in a row. */
    private static final int DAEMON_MILLIS = 2_000;

    private static final NodeLog LOG = NodeLog.of(LinkMain.class);

    private final Home home;
    private final LinkFiles files;
    private final ProblemLog problems = new ProblemLog(LOG);
    private volatile double timeScale = 1;

    private LinkMain(Home home) {
        this.home = home;
        files = LinkFiles.of(home);
    }

    /** Runs the link. There are no arguments. */
    public static void main(String[] arguments) {
        // A link without one of its threads would drop traffic in silence; the daemon starts
        // another.
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            Log.error(LinkMain.class, "the link has met a bug; please report it.", e);
            Runtime.getRuntime().halt(ErrorCode.INTERNAL.exitStatus());
        });
        Terminal.leaveSession();
        NameCache.shorten();
        OpenJars.holdSoon();
        Home home = new Home(System.getenv());
        ProcessLog.readLevel(home);
        ProcessLog.ofService(LinkFiles.log(home));
        Log.recordIn(VmStore.of(home).journal()::noteWarning);
        try {
            new LinkMain(home).run();
            System.exit(0);
        } catch (IOException | CommandException | InterruptedException e) {
            Log.error(LinkMain.class, "the link has failed: " + e.getMessage(), null);
            System.exit(ErrorCode.HOST_FAILURE.exitStatus());
        }
    }

    private void run() throws IOException, InterruptedException {
        MemberFile member = MemberFile.read(home);
        try (LockFile lock = member == null ? null : lock()) {
            if (member == null || lock == null) {
                return;
            }
            Files.deleteIfExists(files.pid());
            publish(List.of());
            DurableFiles.writeUnsynced(files.pid(), ProcessHandle.current().pid() + "\n");
            Thread.ofPlatform().daemon().name("queztl-daemon-watch").start(this::watchDaemon);
            try (Link link =
                    new Link(Identity.decode(member.key()), NetworkFolders.of(home), LOG)) {
                follow(link, member);
            } finally {
                Files.deleteIfExists(files.applied());
                Files.deleteIfExists(files.pid());
                Files.deleteIfExists(files.groups());
            }
        }
    }

    private @Nullable LockFile lock() throws IOException, InterruptedException {
        for (int i = 0; i < LOCK_ATTEMPTS; i++) {
            LockFile lock = LockFile.tryExclusive(files.lock());
            if (lock != null) {
                return lock;
            }
            Thread.sleep(STEP_MILLIS);
        }
        return null;
    }

    private void follow(Link link, MemberFile member) throws IOException, InterruptedException {
        String applied = null;
        List<String> drained = null;
        Path memberFile = MemberFile.path(home);
        Path planFile = NetworkPlan.file(home);
        Path lock = files.lock();
        while (Files.exists(memberFile) && Files.exists(lock)) {
            List<String> now = link.drained();
            if (!now.equals(drained) && publish(now)) {
                drained = now;
            }
            String stamp = NetworkPlan.stamp(planFile);
            if (stamp == null) {
                return;
            }
            if (!stamp.equals(applied)) {
                NetworkPlan plan = NetworkPlan.read(home);
                if (plan == null || !member.equals(MemberFile.read(home))) {
                    return; // it has left, and may have joined again with another key
                }
                timeScale = plan.timeScale();
                link.apply(plan);
                DurableFiles.writeUnsynced(files.applied(), stamp);
                applied = stamp;
            }
            Thread.sleep(STEP_MILLIS);
            link.maintain();
        }
    }

    /** Writes the drained members; a failure must not end the link, and returns false. */
    private boolean publish(List<String> drained) {
        StringBuilder text = new StringBuilder().append(ProcessHandle.current().pid()).append('\n');
        drained.forEach(member -> text.append(member).append('\n'));
        try {
            DurableFiles.writeUnsynced(files.groups(), text.toString());
            return true;
        } catch (IOException e) {
            problems.report(
                    "groups", "cannot write %s: %s".formatted(files.groups(), e.getMessage()));
            return false;
        }
    }

    private void watchDaemon() {
        boolean dead = false;
        try {
            while (true) {
                TimeUnit.MILLISECONDS.sleep(Math.round(DAEMON_MILLIS * timeScale));
                boolean before = dead;
                try {
                    dead = hasDaemonCrashed();
                    if (before && dead && MemberFile.exists(home)) {
                        LOG.warn("the daemon has crashed; starting it again");
                        dead = false;
                        new DaemonClient(home).ensureRunning();
                    }
                } catch (IOException | CommandException | NumberFormatException e) {
                    LOG.warn("cannot start the daemon: " + e.getMessage());
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean hasDaemonCrashed() throws IOException {
        try {
            long pid = Long.parseLong(Files.readString(files.daemon()).strip());
            // A zombie has no command.
            return ProcessHandle.of(pid).flatMap(daemon -> daemon.info().command()).isEmpty();
        } catch (NoSuchFileException e) {
            return false;
        }
    }
}
