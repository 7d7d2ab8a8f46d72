package io.queztl.e2e.formats;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.e2e.docker.DockerFixture;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Tool;
import io.queztl.store.snapshot.ReadyStore;
import io.queztl.store.snapshot.SavedContainer;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Opens what {@code fixtures/write-containers.sh} had the release save, in another folder. */
@Timeout(600)
class StoredContainersTest {
    @TempDir Path folder = Path.of("");

    @AfterEach
    void endProcesses() {
        OwnFolders.endProcesses(folder.resolve("data"));
    }

    private String docker(String words) throws Exception {
        String host = "unix://" + folder + "/data/queztl/docker-engine";
        return Tool.run(DockerFixture.client(host, folder, words.split(" ", -1))).strip();
    }

    @Test
    void readySnapshot_isListedAndRemoved_andTheCheckpointResumes() throws Exception {
        Release.C576597B.unpack("containers.tar.xz", folder);
        OwnFolders own = new OwnFolders(folder.resolve("data"));
        own.done("docker");

        ReadyStore store = new ReadyStore(new Home(Map.of("XDG_DATA_HOME", folder + "/data")));
        ReadyStore.Entry ready = store.list().getFirst();
        SavedContainer.verify(ready.folder());
        assertThat(docker("inspect -f {{.ReadySnapshot.Id}} saved")).isEqualTo(ready.key());
        assertThat(docker("system df -v")).contains(ready.key().substring(0, 12));
        own.done("prune", "-f", "ready");
        assertThat(store.list()).isEmpty();

        String word = docker("logs saved").replace("ready ", "");
        assertThat(word).hasSize(36);
        assertThat(docker("checkpoint ls saved")).contains("first");
        docker("start --checkpoint first saved");
        docker("exec saved /bin/touch /end");
        assertThat(docker("wait saved")).isEqualTo("42");
        assertThat(docker("logs saved"))
                .as("the word in its memory, its root disk and its volume")
                .isEqualTo("ready %1$s\n%1$s %1$s %1$s", word);
    }
}
