package io.queztl.runner.boot;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageConfig;
import io.queztl.api.spec.ProcessSettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.ShellText;
import io.queztl.guests.oci.Account;
import io.queztl.guests.oci.ContainerStart;
import io.queztl.guests.oci.ImageStore;
import io.queztl.linux.Terminal;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.console.StdioMode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The command of an image for the agent of a guest that has come as far as it can without one. What
 * its scripts would have done for this run alone, a shell does before it becomes the command.
 */
public final class DeferredEntrypoint {
    /** The tools of the guest's scripts, which images need not have. */
    private static final String TOOLS = "/dev/.queztl/bin";

    private static final String SHELL = TOOLS + "/sh";

    /** Its arguments are the variables and words of the command. */
    private static final String BEGIN =
            """
            PATH=%s
            . /dev/.queztl/names
            refuse() {
                echo "queztl: the guest's kernel refuses $1." >&2
                echo "failed=126 queztl: the guest's kernel refuses $1." >/dev/ttyS1
                exit 126
            }
            %%s
            echo prepared >/dev/ttyS1
            exec env -i "$@"
            """
                    .formatted(TOOLS);

    /** Has a program that was begun with pipes have the guest's console, which is a terminal. */
    private static final String CONSOLE =
            """
            exec </dev/ttyS0 >/dev/ttyS0 2>&1
            stty echo onlcr rows %d cols %d
            """;

    /** What the guest knows of its network is that of the time before it had a purpose. */
    private static final String ADDRESS =
            """
            udhcpc -q -n -f -t 5 -T 2 -i eth0 -s /dev/.queztl/dhcp </dev/null >/dev/null 2>&1
            """;

    private final Guest.Image image;
    private final VmSpec spec;
    private final boolean detached;

    /** The size of the guest's console, if that is the command's terminal. */
    private final Terminal.@Nullable Size terminal;

    /** The size of a terminal that the agent makes and carries, as it does pipes. */
    private final Terminal.@Nullable Size carried;

    /**
     * @param spec the VM that is wanted
     */
    public DeferredEntrypoint(Guest.Image image, VmSpec spec, StdioMode stdio) {
        this.image = image;
        this.spec = spec;
        detached = stdio.detached();
        Terminal.Size size = stdio.io().size();
        Terminal.Size wanted = size == null && spec.tty() ? HostIo.USUAL_SIZE : size;
        terminal = stdio.piped() ? null : wanted;
        carried = stdio.piped() ? wanted : null;
    }

    /** Returns the program for the agent to run. */
    public GuestProgram program(Home home) throws IOException {
        ImageStore.Image pulled = ImageGuest.stored(home, image);
        Account account = account(home, pulled);
        ImageConfig config = image.changes().applyTo(pulled.config());
        List<String> words = ImageGuest.words(image, config, pulled);
        String hostName = image.hostName();
        List<String> variables =
                ContainerStart.variables(
                        config,
                        account,
                        hostName == null ? ImageGuest.HOST_NAME : hostName,
                        streams());
        boolean reads = carried != null || terminal == null && spec.interactive();
        String setup = setup(home, config);
        String settings = ProcessSettings.of(image).encodedForCommand(detached);
        if (setup.isEmpty()) {
            return new GuestProgram(
                    words,
                    variables,
                    config.workingFolder(),
                    account.numbers(),
                    carried,
                    reads,
                    settings);
        }
        List<String> all = new ArrayList<>(List.of(SHELL, "-c", BEGIN.formatted(setup)));
        all.add("sh");
        all.addAll(variables);
        all.addAll(
                List.of("/dev/.queztl/agent", "-t", "-u", account.numbers(), "-s", settings, "--"));
        all.addAll(words);
        return new GuestProgram(all, variables, "", "", carried, reads);
    }

    private Account account(Home home, ImageStore.Image pulled) throws IOException {
        String user = image.changes().user();
        if (user == null) {
            return pulled.account();
        }
        try (TempFiles files = new TempFiles(CacheFolder.of(home), null)) {
            return Account.find(user, files.rootDisk(pulled.disk()));
        }
    }

    private ContainerStart.Streams streams() {
        if (carried != null) {
            return ContainerStart.Streams.TERMINAL;
        }
        return terminal == null ? ContainerStart.Streams.PIPES : ContainerStart.Streams.CONSOLE;
    }

    /** Whether a shell prepares the guest first, and says so on the {@code StatusPort}. */
    public static boolean hasSetup(GuestProgram program) {
        return program.words().getFirst().equals(SHELL);
    }

    /** What is to be done before the command; empty if it can be begun at once. */
    private String setup(Home home, ImageConfig config) {
        StringBuilder script = new StringBuilder();
        if (terminal != null) {
            script.append(CONSOLE.formatted(terminal.rows(), terminal.columns()));
        }
        boolean joins = !spec.networks().isEmpty();
        if (joins) {
            script.append(ADDRESS);
        }
        String hostName = image.hostName();
        if (joins || hostName != null) {
            String name = hostName == null ? ImageGuest.HOST_NAME : hostName;
            script.append("set_name ").append(ShellText.quoted(name)).append('\n');
        }
        String around =
                ContainerScript.of(home, image.surroundings(), config.volumes(), spec.devices());
        if (!script.isEmpty() || !around.isEmpty() || image.changes().workingFolder() != null) {
            String folder = ShellText.quoted(config.workingFolder());
            script.append("[ -d %1$s ] || mkdir -p %1$s\n".formatted(folder))
                    .append(around)
                    .append(
                            "cd %1$s 2>/dev/null || refuse 'the working folder '%1$s\n"
                                    .formatted(folder));
        }
        return script.toString();
    }
}
