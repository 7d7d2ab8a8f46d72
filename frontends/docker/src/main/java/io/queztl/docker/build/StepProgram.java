package io.queztl.docker.build;

import io.queztl.base.process.ShellText;
import io.queztl.guests.oci.Account;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * What a step runs in its {@link BuildVm}.
 *
 * @param user as in {@code USER}; empty for root
 * @param archives unpacked first
 * @param mounts the script of {@link MountDisks}
 */
record StepProgram(
        List<String> words,
        Map<String, String> variables,
        String folder,
        String user,
        List<Path> archives,
        String mounts) {
    private static final String SCRIPT =
            """
            [ -d %1$s ] || mkdir -p %1$s
            %2$s%3$s
            [ -n "$status" ] || cd %1$s 2>/dev/null || refuse 'the working folder '%1$s
            if [ -z "$status" ]; then
                env -i %4$s $home/agent -t -u %5$s -s %6$s -- %7$s
                status=$?
            fi
            """;

    /**
     * Returns the script for {@code run_step}.
     *
     * @param defaults the variables of a container that has none of its own
     * @param settings those of a container's command, in the agent's format
     */
    byte[] script(Account account, Map<String, String> defaults, String settings)
            throws IOException {
        Map<String, String> all = new LinkedHashMap<>(defaults);
        all.putAll(variables);
        all.putIfAbsent("HOME", account.home());
        all.putIfAbsent("HOSTNAME", BuildVm.HOST_NAME);
        List<String> lines = new ArrayList<>();
        all.forEach((name, value) -> lines.add(name + "=" + value));
        return SCRIPT.formatted(
                        ShellText.quoted(folder.isEmpty() ? "/" : folder),
                        StepFiles.unpacking(archives),
                        mounts,
                        ShellText.quoted(lines),
                        account.numbers(),
                        ShellText.quoted(settings),
                        ShellText.quoted(words))
                .getBytes(StandardCharsets.UTF_8);
    }
}
