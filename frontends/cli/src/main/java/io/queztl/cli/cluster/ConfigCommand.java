package io.queztl.cli.cluster;

import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.SettingInfo;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl cluster config}. */
@Command(
        name = "config",
        description = "Lists the cluster's settings, prints one, or sets it.",
        mixinStandardHelpOptions = true)
final class ConfigCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(index = "0", arity = "0..1", paramLabel = "KEY", description = "default: list all")
    private @Nullable String key;

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "VALUE",
            description = "default: print it")
    private @Nullable String value;

    @Option(names = "--unset", description = "give KEY its default value")
    private boolean unset;

    @Option(names = "--json", description = "list the settings as a JSON array")
    private boolean json;

    ConfigCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws InterruptedException {
        if (unset && (key == null || value != null)) {
            throw CommandException.usage("--unset takes a KEY and no VALUE.");
        }
        if (json && key != null) {
            throw CommandException.usage("--json lists all settings; leave KEY out.");
        }
        ClusterService cluster = ClusterCommands.ofMember(home);
        if (key == null) {
            list(cluster.settings());
        } else if (value == null && !unset) {
            io.lines().println(cluster.setting(key).value());
        } else {
            cluster.configure(key, value);
        }
        return ExitStatus.OK;
    }

    private void list(List<SettingInfo> settings) {
        if (json) {
            io.lines().println(Json.write(settings.stream().map(RecordJson.PLAIN::write).toList()));
            return;
        }
        List<List<String>> rows = new ArrayList<>(List.of(List.of("KEY", "VALUE", "MEANING")));
        settings.forEach(each -> rows.add(List.of(each.key(), each.value(), each.meaning())));
        StatusCommand.print(io, rows);
    }
}
