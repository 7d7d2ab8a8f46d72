package io.queztl.e2e.shares;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.docker.DockerFixture;
import io.queztl.e2e.support.GuestProgram;
import io.queztl.e2e.support.Tool;
import java.io.BufferedReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The host's changes to bound folders raise inotify events in a container. */
@Timeout(value = 3, unit = TimeUnit.MINUTES)
class FileEventsTest extends DockerFixture {
    private void onHost(String script) throws Exception {
        Tool.run("sh", "-ec", "cd \"$0\"; " + script, folder.toString());
    }

    private void expect(BufferedReader events, String script, String... lines) throws Exception {
        onHost(script);
        for (String line : lines) {
            assertThat(events.readLine()).as(script).isEqualTo(line);
        }
    }

    @Test
    void changesOfTheHost_raiseTheirEvents_andThoseOfTheGuestRaiseThemOnce() throws Exception {
        onHost("mkdir -p src/app ro; echo 1 >single; echo 1 >ro/old");
        Path source = folder.resolve("src");
        GuestProgram.compile("file-events", source);
        String run =
                "run --name dev -v @/src:/src -v @/ro:/ro:ro -v @/single:/single "
                        + image
                        + " /src/file-events /src/app /ro /single";
        Process watcher =
                builder(run.replace("@", folder.toString()).split(" "))
                        .redirectErrorStream(true)
                        .start();
        BufferedReader events = watcher.inputReader();
        assertThat(events.readLine()).isEqualTo("watching");
        done("exec", "dev", "sh", "-c", "echo 1 >/src/app/own; ! touch /ro/new");
        expect(events, ":", "create own", "modify own", "written own");

        expect(events, "echo 2 >src/app/new", "create new", "modify new", "written new");
        expect(events, "touch -c -d @1000 src/app/new", "attrib new");
        expect(events, "mv src/app/new src/app/own", "from new", "to own");
        expect(events, "mkdir src/app/sub", "create sub");
        expect(events, "rmdir src/app/sub", "delete sub");
        expect(events, "ln -s own src/app/link", "create link");
        expect(events, "rm src/app/link", "delete link");
        expect(events, "echo 2 >>ro/old", "modify old", "written old");
        expect(events, "rm ro/old", "delete old");
        expect(events, "echo 3 >other; mv other single", "modify /single", "written /single");

        assertThat(done("exec", "dev", "cat", "/src/app/own", "/single")).isEqualTo("2\n3\n");
        assertThat(Files.getLastModifiedTime(source.resolve("app/own")).toMillis())
                .isEqualTo(1_000_000);
        done("rm", "-f", "dev");
        assertThat(events.readLine()).isNull();
    }
}
