package io.queztl.e2e.formats;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.json.Json;
import io.queztl.e2e.support.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The files that a release wrote; their folder's README says how. */
public enum Release {
    BDF240BC,
    C576597B,
    /** 0.5.0. */
    FCC9CB32;

    /** Only its calls must work with today's; stored data of all must open. */
    static final Release PREVIOUS = FCC9CB32;

    public String commit() {
        return name().toLowerCase(Locale.ROOT);
    }

    public Path file(String name) {
        return Path.of("fixtures", commit(), name).toAbsolutePath();
    }

    /** Unpacks an archive whose data folder, {@code data/queztl}, also serves for sockets. */
    void unpack(String archive, Path folder) throws IOException, InterruptedException {
        Tool.run(
                "tar", "-C", folder.toString(), "--no-same-owner", "-xf", file(archive).toString());
        Files.setPosixFilePermissions(
                folder.resolve("data/queztl"), PosixFilePermissions.fromString("rwx------"));
    }

    /** Asserts that today's JSON has every value of the release's, in the same place. */
    static void assertKeeps(String today, String released) throws Json.SyntaxException {
        assertThat(leaves(Json.parse(today), "")).containsAll(leaves(Json.parse(released), ""));
    }

    private static List<String> leaves(@Nullable Object json, String path) {
        List<String> leaves = new ArrayList<>();
        switch (json) {
            case Map<?, ?> members ->
                    members.forEach((key, value) -> leaves.addAll(leaves(value, path + "/" + key)));
            case List<?> items -> {
                for (int i = 0; i < items.size(); i++) {
                    leaves.addAll(leaves(items.get(i), path + "/" + i));
                }
            }
            case null, default -> leaves.add(path + " = " + Json.write(json));
        }
        return leaves;
    }
}
