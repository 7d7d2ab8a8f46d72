package io.queztl.e2e.project;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Records print their components, and the audit log records the strings that a service receives and
 * returns. So what is named like a secret there must be a {@code Secret}.
 */
class SecretTypesTest {
    private static final Pattern COMMENT = Pattern.compile("(?s)/\\*\\*.*?\\*/");
    private static final Pattern RECORD = Pattern.compile("\\brecord \\w+[^(\\s]*\\([^{;]*\\{");
    private static final Pattern INTERFACE = Pattern.compile("(?m)^(public )?interface ");

    /** Without a body. */
    private static final Pattern METHOD = Pattern.compile("(?m)^    [@\\w][^;{}=]*\\)[^;{}=]*;");

    private static final Pattern SUSPECT =
            Pattern.compile(
                    "(?:String|char\\[])>*\\s+"
                            + "(key|login|bearer|basic|invite|(?i:\\w*(?:secret|password|passphrase|token"
                            + "|credential|ticket|cookie|loginCode|privateKey|authorization)s?))\\s*[,()]");

    /** Keys of maps and caches. */
    private static final Set<String> NO_SECRETS =
            Set.of(
                    "AptSources.key",
                    "CacheDisks.key",
                    "CachedStep.key",
                    "CheckpointPeer.key",
                    "ClusterService.key",
                    "Identity.key",
                    "OptionTable.key",
                    "ReadyStore.key",
                    "SavedStarts.key",
                    "SettingChange.key",
                    "SettingInfo.key",
                    "Standby.key",
                    "StepStore.key",
                    "VolumeChange.key",
                    "Volumes.key");

    private static Stream<String> suspects(String source) {
        String code = COMMENT.matcher(source).replaceAll("");
        return Stream.concat(
                        RECORD.matcher(code).results(),
                        INTERFACE.matcher(code).find()
                                ? METHOD.matcher(code).results()
                                : Stream.<MatchResult>empty())
                .flatMap(declaration -> SUSPECT.matcher(declaration.group()).results())
                .map(found -> found.group(1));
    }

    private static boolean isProductCode(Path file) {
        return file.toString().contains("/src/main/java/") && file.toString().endsWith(".java");
    }

    @Test
    void plainSecrets_areFound() {
        assertThat(
                        suspects(
                                """
                                public interface Vault {
                                    record Login(String user, @Nullable String password, Secret key) {}

                                    String token(
                                            List<String> apiSecrets) throws IOException;
                                }
                                """))
                .containsExactly("password", "token", "apiSecrets");
    }

    @Test
    void recordsAndInterfaces_haveNoSecretInAString() throws IOException {
        Set<String> found = new TreeSet<>();
        // The modules in vm/ are below Secret. Their few records with keys override toString.
        for (String layer : List.of("service", "frontends")) {
            try (Stream<Path> files = Files.walk(Launcher.ROOT.resolve(layer))) {
                for (Path source : files.filter(SecretTypesTest::isProductCode).toList()) {
                    String type = String.valueOf(source.getFileName()).replace(".java", ".");
                    suspects(Files.readString(source)).forEach(name -> found.add(type + name));
                }
            }
        }
        assertThat(found).contains("SettingInfo.key").isSubsetOf(NO_SECRETS);
    }
}
