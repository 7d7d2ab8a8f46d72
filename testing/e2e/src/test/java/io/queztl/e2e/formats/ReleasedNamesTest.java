package io.queztl.e2e.formats;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.rpc.RpcJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.cluster.replica.Entry;
import io.queztl.cluster.replica.LedgerFormat;
import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.node.CallRehearsal;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Java names are keys in JSON, so a rename would break stored files and rolling upgrades. */
class ReleasedNamesTest {
    private static final Home HOME = new Home(Map.of());
    private static final Pattern REGISTRATION =
            Pattern.compile(
                    "(?i)server(?:\\(\\))?\\s*\\.add(?:Open)?\\(\\s*(?:\\w+\\.)?(\\w+)\\.class");

    @Test
    void everyNameOfTheRelease_remains() throws IOException {
        List<String> lost =
                new ArrayList<>(Files.readAllLines(Release.PREVIOUS.file("wire-names.txt")));
        assertThat(lost).isNotEmpty();
        lost.removeAll(WireNames.all());
        lost.removeIf(line -> line.startsWith(WireNames.RETIRED + " "));
        assertThat(lost).as("renamed, removed or changed; see docs/formats/README.md").isEmpty();
    }

    @Test
    void everyServedInterface_isInWireNames() throws IOException {
        Set<String> served = new TreeSet<>();
        for (String module : List.of("service/cluster", "service/node", "frontends/daemon")) {
            try (Stream<Path> files = Files.walk(Path.of("../..", module, "src/main/java"))) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    REGISTRATION
                            .matcher(Files.readString(file))
                            .results()
                            .forEach(match -> served.add(match.group(1)));
                }
            }
        }
        // Both ends of the rehearsal's call are in one process, so no other version sees its names.
        served.remove(CallRehearsal.Echo.class.getSimpleName());
        assertThat(WireNames.SERVED.stream().map(Class::getSimpleName))
                .containsExactlyInAnyOrderElementsOf(served);
    }

    @ParameterizedTest
    @EnumSource(names = {"BDF240BC", "FCC9CB32"})
    void everyChangeInRaftsLog_isReadAndWrittenWhole(Release release) throws Exception {
        LedgerFormat format = new LedgerFormat(HOME, ClusterState.VERSION);
        List<String> entries = Files.readAllLines(release.file("changes.jsonl"));
        assertThat(entries).isNotEmpty();
        for (String line : entries) {
            Entry entry = format.readEntry(line);
            Class<?> kind =
                    WireNames.kinds(Change.class)
                            .filter(each -> each.getSimpleName().equals(entry.type()))
                            .findAny()
                            .orElseThrow(() -> new AssertionError("unknown change: " + line));
            Map<?, ?> members = (Map<?, ?>) requireNonNull(Json.parse(entry.change()));
            Release.assertKeeps(
                    format.write((Record) RpcJson.of(HOME).read(kind, members)), entry.change());
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"BDF240BC", "FCC9CB32"})
    void everySmallFile_isReadAndWrittenWhole(Release release) throws Exception {
        String[] names = requireNonNull(release.file("records").toFile().list());
        assertThat(WireNames.FILES).containsKeys(names);
        for (String name : names) {
            Path file = release.file("records/" + name);
            Record read = VmFile.read(file, requireNonNull(WireNames.FILES.get(name)));
            Release.assertKeeps(VmFile.text(read), Files.readString(file));
        }
    }
}
