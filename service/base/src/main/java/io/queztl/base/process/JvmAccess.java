package io.queztl.base.process;

import static io.queztl.linux.AccessRules.CHANGE;
import static io.queztl.linux.AccessRules.CONNECT;
import static io.queztl.linux.AccessRules.DELETE;
import static io.queztl.linux.AccessRules.LISTEN;
import static io.queztl.linux.AccessRules.NEW;
import static io.queztl.linux.AccessRules.READ;
import static io.queztl.linux.AccessRules.WRITE;

import io.queztl.base.files.Home;
import io.queztl.linux.AccessRules;
import io.queztl.linux.OwnProcess;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The files that any confined JVM of Queztl needs. */
final class JvmAccess {
    /** Landlock keeps the memory and the descriptors of other processes in /proc closed. */
    private static final String[] SYSTEM = {
        "/usr",
        "/lib",
        "/lib64",
        "/nix/store",
        "/proc",
        "/sys",
        "/dev/random",
        "/dev/urandom",
        "/etc/ld.so.cache",
        "/etc/nsswitch.conf",
        "/etc/host.conf",
        "/etc/gai.conf",
        "/etc/passwd",
        "/etc/group",
        "/run/systemd/resolve"
    };

    /** These are replaced while VMs run, and may be or become symbolic links. */
    private static final String[] REPLACED = {"/etc/resolv.conf", "/etc/hosts", "/etc/localtime"};

    private static final String BOOT_PATH = "-Xbootclasspath/a:";
    private static final String AOT_RECORDING = "-XX:AOTConfiguration=";
    private static final String ERROR_FILE = "-XX:ErrorFile=";

    private JvmAccess() {}

    static AccessRules rules(Home home) {
        AccessRules rules = new AccessRules();
        for (String path : SYSTEM) {
            rules.allowDirectly(READ, Path.of(path));
        }
        for (String path : REPLACED) {
            rules.allowDirectly(READ, Path.of(path)).allowReadingByName(Path.of(path));
        }
        rules.allow(READ, Path.of("/etc"), "java*", "crypto-policies", "timezone", "machine-id");
        rules.allowDirectly(CHANGE, Path.of("/dev/null"));
        rules.allow(WRITE, Path.of("/proc/self/autogroup"));
        for (String property :
                List.of(
                        "java.home",
                        "jdk.module.path",
                        "java.class.path",
                        "java.util.logging.config.file")) {
            for (Path path : paths(System.getProperty(property))) {
                rules.allowDirectly(READ, path).allow(READ, path);
            }
        }
        for (Path path : paths(System.getProperty("jdk.net.hosts.file"))) {
            rules.allowReadingByName(path);
        }
        for (Path path : paths(home.environment().get("LD_LIBRARY_PATH"))) {
            rules.allowDirectly(READ, path);
        }
        for (String variable : List.of("QUEZTL_CONFINE_ALLOW", "QUEZTL_FAILPOINTS")) {
            for (Path path : paths(home.environment().get(variable))) {
                rules.allowDirectly(CHANGE, path).allow(CHANGE | CONNECT | LISTEN, path);
            }
        }
        addDiagnostics(rules);
        addOptions(rules, home);
        return rules;
    }

    static List<Path> paths(@Nullable String list) {
        List<Path> paths = new ArrayList<>();
        for (String entry : Objects.requireNonNullElse(list, "").split(":", -1)) {
            if (!entry.isEmpty()) {
                paths.add(Path.of(entry));
            }
        }
        return paths;
    }

    /** For jcmd, crash reports, Flight Recorder and the training of the AOT cache. */
    private static void addDiagnostics(AccessRules rules) {
        long pid = OwnProcess.pid();
        Path tmp = Path.of("/tmp");
        rules.allow(CHANGE | LISTEN, tmp, ".java_pid" + pid, ".java_pid" + pid + ".tmp");
        rules.allow(NEW, tmp, "hs_err_pid" + pid + ".log");
        rules.allow(DELETE, tmp, "hsperfdata_*/" + pid);
        rules.allow(CHANGE, Path.of(System.getProperty("java.io.tmpdir")), "2*_*_*_*_*_*_" + pid);
        String training = System.getProperty(QueztlProgram.TRAINING);
        String repository = System.getProperty("jdk.jfr.repository");

        if (training != null) {
            rules.allow(WRITE, Path.of(training));
        }
        if (repository != null) {
            rules.allow(CHANGE, Path.of(repository))
                    .allow(NEW, Path.of(""), "hotspot-pid-" + pid + "-*.jfr");
        }
    }

    /** For the files that options of the JVM name. */
    private static void addOptions(AccessRules rules, Home home) {
        for (String option : options(home)) {
            if (option.startsWith(BOOT_PATH)) {
                for (Path path : paths(option.substring(BOOT_PATH.length()))) {
                    rules.allowDirectly(READ, path);
                }
            } else if (option.startsWith(AOT_RECORDING)) {
                rules.allow(CHANGE, Path.of(option.substring(AOT_RECORDING.length())));
            } else if (option.startsWith(ERROR_FILE)) {
                String pid = Long.toString(OwnProcess.pid());
                rules.allow(
                        READ | WRITE,
                        Path.of(option.substring(ERROR_FILE.length()).replace("%p", pid)));
            } else if (option.startsWith("-XX:StartFlightRecording")
                    && option.contains("filename=")) {
                Path file =
                        Path.of(
                                option.replaceFirst(".*filename=([^,]*).*", "$1")
                                        .replaceAll("%[pt]", "*"));
                rules.allowName(CHANGE, file, "");
            }
        }
    }

    /** The JVM's options, without the arguments of the command. */
    private static List<String> options(Home home) {
        List<String> options = new ArrayList<>();
        for (String argument : ProcessText.commandLine()) {
            if (argument.startsWith("io.queztl.")) {
                break;
            }
            options.add(argument);
        }
        for (String variable : List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS")) {
            options.addAll(List.of(home.environment().getOrDefault(variable, "").split(" ", -1)));
        }
        return options;
    }
}
