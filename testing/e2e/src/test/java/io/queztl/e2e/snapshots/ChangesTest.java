package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.TinyKernel;
import io.queztl.testkit.LongTest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Snapshots in a row, each with only what has changed since the one before. */
@Timeout(900)
class ChangesTest extends OwnFoldersFixture {
    private static final long MIB = 1 << 20;

    private String exec(String vm, String script) throws Exception {
        return own.done("exec", vm, "sh", "-c", script);
    }

    /** What {@code snapshot ls --json} says of one. */
    private String listed(String snapshot, String member) throws Exception {
        Pattern pattern =
                Pattern.compile(
                        "\"name\":\"%s\",[^}]*\"%s\":\"?([^,\"}]*)".formatted(snapshot, member));
        Matcher found = pattern.matcher(own.done("snapshot", "ls", "--json"));
        assertThat(found.find()).isTrue();
        return found.group(1);
    }

    @Test
    @LongTest
    void changesOf10MiB_takeThat_andNeedNoOtherSnapshot() throws Exception {
        Path disk = folder.resolve("disk.raw");
        own.done("image", "create", disk.toString(), "64M");
        own.done("run", "-d", "--name=a", "--agent", "--memory=256M", "--disk=" + disk);
        String write =
                "head -c %d /dev/urandom >/tmp/%s; md5sum </tmp/%s;"
                        + " dd if=/tmp/%s of=/dev/vda bs=64k count=4 seek=%d oflag=direct 2>/dev/null";
        exec("a", write.formatted(20 * MIB, "first", "first", "first", 0));
        own.done("snapshot", "a", "s1");
        String sums = exec("a", write.formatted(10 * MIB, "second", "second", "second", 100));
        own.done("snapshot", "a", "s2");

        long first = Long.parseLong(listed("s1", "addedBytes"));
        long second = Long.parseLong(listed("s2", "addedBytes"));
        assertThat(first).isGreaterThan(30 * MIB);
        assertThat(second).isBetween(10 * MIB, 12 * MIB);
        assertThat(listed("s1", "parent")).isEqualTo("null");
        assertThat(listed("s2", "parent")).isEqualTo("s1");
        assertThat(own.done("snapshot", "inspect", "s2")).contains("parent: s1\n");
        own.done("snapshot", "check", "s2");

        // A VM that was restored goes on with the row.
        String look = "md5sum </tmp/second; dd if=/dev/vda bs=64k iflag=direct | md5sum";
        String then = exec("a", look);
        assertThat(then).startsWith(sums);
        own.done("restore", "-d", "--name=b", "s2");
        assertThat(exec("b", look)).isEqualTo(then);
        exec("b", write.formatted(MIB, "third", "third", "third", 200));
        String later = exec("b", look);
        own.done("snapshot", "b", "s3");
        assertThat(listed("s3", "parent")).isEqualTo("s2");
        assertThat(Long.parseLong(listed("s3", "addedBytes"))).isLessThan(12 * MIB);
        own.done("snapshot", "b", "whole", "--full");
        assertThat(listed("whole", "parent")).isEqualTo("null");

        String file = folder.resolve("s3.tar.zst").toString();
        own.done("snapshot", "export", "s3", file);
        own.done("snapshot", "rm", "s1", "s2");
        own.done("snapshot", "check", "s3");
        own.done("restore", "-d", "--name=c", "s3");
        assertThat(exec("c", look)).isEqualTo(later);

        own.done("snapshot", "import", file, "s4");
        own.done("snapshot", "rm", "s3");
        own.done("restore", "-d", "--name=d", "s4");
        assertThat(exec("d", look)).isEqualTo(later);
        own.done("snapshot", "d", "s5");
        assertThat(listed("s5", "parent")).isEqualTo("s4");
        own.done("snapshot", "merge", "s5");
        assertThat(listed("s5", "parent")).isEqualTo("null");
        own.done("snapshot", "check", "s5");
        own.done("restore", "-d", "--name=e", "s5");
        assertThat(exec("e", look)).isEqualTo(later);
    }

    /** After so many changes of changes all is written again; what is missing is said. */
    @Test
    @LongTest
    void row_endsAfterEight_andWhatIsMissingIsOneSentence() throws Exception {
        Path kernel = TinyKernel.LOOP.write(folder);
        own.done("run", "-d", "--name=a", "--memory=16M", "--kernel=" + kernel);
        for (int i = 0; i <= 9; i++) {
            own.done("snapshot", "a", "s" + i);
        }
        assertThat(listed("s8", "parent")).isEqualTo("s7");
        assertThat(listed("s9", "parent")).isEqualTo("null");
        own.done("restore", "-d", "--name=b", "s8");
        for (String file : List.of("memory.3", "memory")) {
            Path path = own.snapshot("s8").resolve(file);
            byte[] good = Files.readAllBytes(path);
            Files.delete(path);
            own.refused(9, "'%s' is missing".formatted(file), "snapshot", "check", "s8");
            own.refused(4, "'%s' is missing".formatted(file), "restore", "s8");
            Files.write(path, good);
        }
        own.done("snapshot", "check", "s8");
    }
}
