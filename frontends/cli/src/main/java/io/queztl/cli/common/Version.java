package io.queztl.cli.common;

import io.queztl.base.QueztlVersion;
import picocli.CommandLine;

/** The output of {@code --version}. */
public final class Version implements CommandLine.IVersionProvider {
    /** For picocli. */
    public Version() {}

    @Override
    public String[] getVersion() {
        return new String[] {"queztl " + QueztlVersion.TEXT, "Java " + Runtime.version()};
    }
}
