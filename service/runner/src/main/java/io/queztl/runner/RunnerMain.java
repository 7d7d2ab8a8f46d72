package io.queztl.runner;

import io.queztl.api.LaunchEvent;
import io.queztl.api.LaunchJson;
import io.queztl.api.LaunchRequest;
import io.queztl.api.LogMark;
import io.queztl.api.VmDefinition;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostSupport;
import io.queztl.base.process.Privileges;
import io.queztl.base.process.ProcessLog;
import io.queztl.base.process.QueztlProgram;
import io.queztl.devices.net.NamedNetwork;
import io.queztl.devices.net.PortNetwork;
import io.queztl.images.disk.Images;
import io.queztl.linux.DescriptorSocket;
import io.queztl.linux.Log;
import io.queztl.runner.cpu.HostKvm;
import io.queztl.runner.gpu.GpuLender;
import io.queztl.runner.migration.IncomingMigration;
import io.queztl.runner.migration.MigrationControl;
import io.queztl.runner.migration.SourceVm;
import io.queztl.runner.nodes.NodeProcess;
import io.queztl.store.network.NetworkFolders;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.vm.CappedLog;
import io.queztl.store.vm.FolderAccess;
import io.queztl.store.vm.LogMarks;
import io.queztl.store.vm.LogWriter;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.TransientLogs;
import io.queztl.store.vm.VmJournal;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmRun;
import java.io.BufferedInputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/**
 * The process of one detached VM. It reads a {@link LaunchRequest} from standard input, and writes
 * {@link LaunchEvent}s to standard output, one a line. Its standard error is the VM's log.
 */
public final class RunnerMain {
    /** Twice the largest VM description, and its labels. */
    private static final int MAX_REQUEST_BYTES = 48 << 20;

    private RunnerMain() {}

    /** Runs the VM, and exits with its status. There are no arguments. */
    public static void main(String[] arguments) {
        CrashHandler.install();
        Home home = new Home(System.getenv());
        ProcessLog.readLevel(home);
        ProcessLog.ofService(null);
        if (System.getProperty(QueztlProgram.KVM_TEST) != null) {
            System.exit(HostKvm.of(home).trouble() == null ? 0 : 1);
        }
        if (System.getProperty(QueztlProgram.VM_NODE) != null) {
            System.exit(NodeProcess.run(home, System.in, System.out));
        }
        System.exit(
                System.getProperty(QueztlProgram.LENDER) != null
                        ? GpuLender.run(home, System.in, System.out)
                        : run(home, new StandardOutput()));
    }

    private static int run(Home home, EventChannel channel) {
        LaunchRequest request;
        try {
            String problem = HostSupport.problem();
            if (problem != null) {
                throw new CommandException(ErrorCode.HOST_FAILURE, problem + ".");
            }
            Images.setEnvironment(home.environment());
            VmRunner.prepare();
            String standby = System.getProperty(QueztlProgram.STANDBY);
            InputStream in = System.in;
            if (QueztlProgram.Standby.START.name().equals(standby)) {
                if (!new RunnerTemplate(home).serve()) {
                    return ExitStatus.OK;
                }
                // The buffer of System.in may hold further commands.
                in = new FileInputStream(FileDescriptor.in);
            }
            Privileges.ofCommand(home);
            if (QueztlProgram.Standby.MIGRATION.name().equals(standby)) {
                IncomingMigration.warmUp();
                WarmUp.untilInput(home, in);
            }
            request = LaunchJson.readRequest(readRequest(in), home);
            if (request.log() == null) {
                throw new CommandException(ErrorCode.INTERNAL, "the launch request has no 'log'.");
            }
            if (standby != null) {
                DescriptorSocket.replace(2, request.log());
            }
        } catch (IOException | InterruptedException | RuntimeException e) {
            return reject(channel, Failures.classify(e));
        }
        return DetachedRun.run(home, request, channel, RunnerFactory.of(home));
    }

    /**
     * Standard input may be the socket whose closing tells the launcher that this runner is gone.
     */
    private static byte[] readRequest(InputStream in) throws IOException {
        byte[] request = new BufferedInputStream(in).readNBytes(MAX_REQUEST_BYTES);
        DescriptorSocket.replace(0, Path.of("/dev/null"));
        return request;
    }

    private static int reject(EventChannel channel, CommandException e) {
        try {
            channel.send(LaunchEvent.Failed.of(e));
        } catch (IOException gone) {
            Log.debug(RunnerMain.class, "the connection to the launcher", gone);
        }
        return e.code().exitStatus();
    }

    /**
     * Gets the classes of a detached start into the AOT cache, whose training run is one in the
     * foreground.
     */
    public static void rehearse(Home home, VmDefinition vm) {
        LaunchRequest request = new LaunchRequest(vm, "", Path.of(""), 1L, false, null);
        LaunchJson.readRequest(LaunchJson.write(request, home), home);
        StartRehearsal.withoutImage(home);
        for (LaunchEvent event :
                List.of(
                        new LaunchEvent.Progress(""),
                        new LaunchEvent.Started(""),
                        new LaunchEvent.Running())) {
            LaunchJson.readEvent(LaunchJson.write(event));
        }
        AotTraining.load(
                RunnerMain.class,
                DetachedRun.class,
                PersistentRun.class,
                MigrationControl.class,
                SourceVm.class,
                LaunchReporter.class,
                StartupErrors.class,
                RunnerFactory.class,
                CommandWatch.class,
                DescriptorSocket.class,
                CappedLog.class,
                FolderAccess.class,
                NetworkFolders.class,
                PortNetwork.class,
                NamedNetwork.class,
                LogMark.class,
                LogMark.Source.class,
                LogMarks.class,
                LogWriter.class,
                OutputLog.class,
                PendingFiles.class,
                RestoredState.class,
                CloneSpec.class,
                SnapshotManifest.class,
                StoredVm.class,
                TransientLogs.class,
                VmJournal.class,
                VmLock.class,
                VmMetadata.class,
                VmRun.class);
    }

    /** The pipe to the launcher. */
    private static final class StandardOutput implements EventChannel {
        private final OutputStream out = new FileOutputStream(FileDescriptor.out);

        @Override
        public void send(LaunchEvent event) throws IOException {
            byte[] json = LaunchJson.write(event);
            byte[] line = Arrays.copyOf(json, json.length + 1);
            line[json.length] = '\n';
            out.write(line);
        }

        @Override
        public void close(Path log) throws IOException {
            DescriptorSocket.replace(1, log);
        }
    }
}
