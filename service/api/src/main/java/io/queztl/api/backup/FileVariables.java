package io.queztl.api.backup;

import java.nio.file.Path;
import java.util.Arrays;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The variables of restic and its storage that name files or folders. restic runs in the daemon's
 * working directory, so a relative name would miss the file that the user means.
 */
final class FileVariables {
    private static final Pattern SINGLE =
            Pattern.compile(
                    String.join(
                            "|",
                            "\\w+_(FILE|CLIENT_CERTIFICATE_PATH)",
                            "RESTIC_(TLS_CLIENT_CERT|CACHE_DIR)",
                            "AWS_(CA_BUNDLE|SDK_GO_CLIENT_TLS_(CERT|KEY))",
                            "GOOGLE_(APPLICATION_CREDENTIALS|API_CERTIFICATE_CONFIG)",
                            "OS_(CACERT|CERT|KEY)",
                            "RCLONE_(CONFIG|CACHE_DIR|TEMP_DIR|CLIENT_CERT|CLIENT_KEY)"));

    /** These take several files, separated by commas. */
    private static final Pattern LIST = Pattern.compile("RESTIC_CACERT|RCLONE_CA_CERT");

    private FileVariables() {}

    /** Returns a variable's value with its paths resolved in this process's working directory. */
    static String absolute(String name, String value) {
        if (name.startsWith("RCLONE_") && (value.startsWith("~") || value.startsWith("$"))) {
            return value; // rclone expands these itself
        }
        if (LIST.matcher(name).matches()) {
            return Arrays.stream(value.split(",", -1))
                    .map(FileVariables::resolve)
                    .collect(Collectors.joining(","));
        }
        return SINGLE.matcher(name).matches() ? resolve(value) : value;
    }

    private static String resolve(String path) {
        return path.isEmpty() ? path : Path.of(path).toAbsolutePath().toString();
    }
}
