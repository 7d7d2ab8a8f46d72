package io.queztl.cli.common;

import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.runner.ExitStatus;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;

/** An {@code ls} command: prints resources as a table, as a JSON array, or by name only. */
public abstract class ListCommand implements Callable<Integer> {
    private final HostIo io;

    @Mixin private ListOptions form = new ListOptions();

    /**
     * One resource in all three forms.
     *
     * @param name as {@code rm} accepts it
     * @param json the members of its JSON object
     * @param line its table row, without a line break
     */
    public record Row(String name, Map<String, ?> json, String line) {}

    /** A command that prints to {@code io}. */
    protected ListCommand(HostIo io) {
        this.io = io;
    }

    /** The lines of the table above the rows. */
    protected abstract List<String> heading();

    /** The resources, including damaged ones. */
    protected abstract List<Row> rows();

    /** Whether {@code --json} or {@code -q} applies when both are given. */
    protected boolean prefersJson() {
        return false;
    }

    @Override
    public final Integer call() {
        PrintStream out = io.lines();
        List<Row> rows = rows();
        if (form.json && (!form.quiet || prefersJson())) {
            out.println(Json.write(rows.stream().map(Row::json).toList()));
        } else if (form.quiet) {
            rows.forEach(row -> out.println(row.name()));
        } else {
            heading().forEach(out::println);
            rows.forEach(row -> out.println(row.line()));
        }
        return ExitStatus.OK;
    }
}
