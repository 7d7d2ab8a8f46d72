package io.queztl.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.VmDefinitionJson;
import io.queztl.base.files.Home;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;

/** Runs commands in this process, on a node of their own whose VMs never start. */
abstract class CliFixture {
    @TempDir Path folder = Path.of("");

    record Result(int status, String out, String err) {}

    final Home home() {
        return new Home(
                Map.of(
                        "XDG_DATA_HOME", folder.resolve("data").toString(),
                        "XDG_CACHE_HOME", folder.resolve("cache").toString(),
                        "XDG_RUNTIME_DIR", folder.toString()));
    }

    final Result run(String... words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int status = Cli.run(home(), InputStream.nullInputStream(), out, err, words);
        return new Result(status, out.toString(UTF_8), err.toString(UTF_8));
    }

    final String done(String... words) {
        Result result = run(words);
        assertThat(result.status()).as(result.err()).isZero();
        return result.out();
    }

    /** Stores the VM of some arguments of {@code run}. */
    final StoredVm create(String name, String... arguments) throws IOException {
        List<String> words = new ArrayList<>(List.of("run", "-d", "--print-spec", "--name", name));
        words.addAll(List.of(arguments));
        Path spec = Files.writeString(folder.resolve("spec"), done(words.toArray(String[]::new)));
        LocalNode node = new LocalNode(home());
        node.create(VmDefinitionJson.readDescription(spec, home()).withAutoRemove(false));
        return node.store().get(name);
    }

    /** Records a run that has ended. */
    static void end(StoredVm vm) throws IOException {
        try (VmLock lock = VmLock.take(vm)) {
            lock.started(vm.title(), _ -> {});
            lock.ended(0, "powered off", true);
        }
    }
}
