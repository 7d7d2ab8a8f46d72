package io.queztl.cli.vm;

import io.queztl.base.files.Home;
import io.queztl.node.Vms;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code queztl rename}. */
@Command(
        name = "rename",
        description = "Gives a VM of 'queztl run -d' that does not run another name.",
        mixinStandardHelpOptions = true)
final class RenameCommand implements Callable<Integer> {
    @Parameters(index = "0", paramLabel = "NAME", description = "the VM, by name or id")
    private String vm = "";

    @Parameters(index = "1", paramLabel = "NEW", description = "its new name")
    private String name = "";

    @Override
    public Integer call() {
        Vms.of(Home.current()).rename(vm, name);
        return 0;
    }
}
