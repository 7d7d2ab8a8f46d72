package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.vmm.config.FileFailure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl screenshot}: saves a VM's screen as a picture. */
@Command(
        name = "screenshot",
        description = "Saves the screen of a running VM as a PNG, with the pointer.",
        mixinStandardHelpOptions = true)
final class ScreenshotCommand extends VmCommand {
    @Parameters(
            index = "1",
            paramLabel = "FILE",
            description = "the file to create or replace; '-' for standard output")
    private Path file = Path.of("");

    ScreenshotCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    int run(String vm) throws IOException {
        if (!node().call(vm, new Operation.Display()).on()) {
            io.err()
                    .println(
                            "queztl: warning: the picture is black: the guest has not switched its screen on.");
        }
        byte[] png = node().screenshot(vm);
        if (file.toString().equals("-")) {
            io.out().write(png);
            return 0;
        }
        try {
            Files.write(file, png);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE, FileFailure.message("cannot write " + file, e), e);
        }
        return 0;
    }
}
