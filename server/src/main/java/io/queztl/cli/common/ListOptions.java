package io.queztl.cli.common;

import picocli.CommandLine.Option;

/** What commands that list things print instead of a table. */
public final class ListOptions {
    @Option(names = "--json", description = "one JSON array instead of a table")
    public boolean json;

    @Option(
            names = {"-q", "--quiet"},
            description = "names only, as 'rm' takes them")
    public boolean quiet;
}
