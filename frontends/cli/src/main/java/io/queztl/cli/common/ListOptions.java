package io.queztl.cli.common;

import picocli.CommandLine.Option;

/** The output formats of list commands, other than the table. */
public final class ListOptions {
    @Option(names = "--json", description = "print a JSON array instead of a table")
    public boolean json;

    @Option(
            names = {"-q", "--quiet"},
            description = "print names only, as 'rm' accepts them")
    public boolean quiet;
}
