package io.queztl.node;

import io.queztl.api.StreamRequest;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.ExecFrames;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.control.VmStream;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.store.vm.LogReader;
import java.io.IOException;

/** Opens the streams of {@link StreamRequest}. */
final class VmStreams {
    private final Home home;
    private final VmCatalog catalog;

    VmStreams(Home home, VmCatalog catalog) {
        this.home = home;
        this.catalog = catalog;
    }

    VmStream open(String vm, StreamRequest request) throws IOException {
        if (request instanceof StreamRequest.Resumable resumable) {
            return output(vm, resumable).resumable(resumable.offset());
        }
        if (request instanceof StreamRequest.Logs logs) {
            return LogStream.ofLog(log(vm), logs);
        }
        ControlClient client = catalog.connect(vm);
        boolean opened = false;
        try {
            VmStream stream;
            if (request instanceof StreamRequest.Console console) {
                stream = LogStream.ofConsole(log(vm), client, console);
            } else if (request instanceof StreamRequest.Exec exec) {
                stream =
                        ExecFrames.over(
                                client.connection(),
                                Operations.ask(client, exec.program()).session());
            } else {
                Operations.ask(
                        client,
                        switch (request) {
                            case StreamRequest.ResumeExec resume -> resume.position();
                            case StreamRequest.Screen _ -> new Operation.Screen();
                            case StreamRequest.Screenshot _ -> new Operation.Screenshot();
                            default -> new Operation.Attach();
                        });
                stream = ExecFrames.over(client.connection());
            }
            opened = true;
            return stream;
        } finally {
            if (!opened) {
                client.close();
            }
        }
    }

    private LogStream output(String vm, StreamRequest.Resumable request) throws IOException {
        StreamRequest output = request.output();
        if (!(output instanceof StreamRequest.Logs || output instanceof StreamRequest.Console)) {
            throw CommandException.usage("only a log or a console can be resumed at an offset.");
        }
        try {
            return (LogStream) open(vm, output);
        } catch (CommandException e) {
            if (request.offset() == null || e.code() != ErrorCode.NOT_FOUND) {
                throw e;
            }
            // The VM has ended since, and the console still has its last output to show.
            return LogStream.ofLog(log(vm), new StreamRequest.Logs(null, true));
        }
    }

    private LogReader log(String vm) throws IOException {
        LogReader log = LogReader.of(vm, home);
        if (log == null) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "there is no output of a VM '%s'; 'queztl ps -a' lists the VMs. A foreground VM has no log."
                            .formatted(vm));
        }
        return log;
    }
}
