package io.queztl.docker.dockerfile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RunMountTest {
    private static List<RunMount> mounts(String flags) {
        Instruction run = Dockerfile.read("RUN " + flags + " true").getFirst();
        return RunMount.of(run, new Lexer('\\', Map.of("V", "/a,rw")::get, new Budget()));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    target=.                       | BIND   | .                | false
                    dst=$V                         | BIND   | /a,rw            | false
                    "type=bind,target=/a b,rw"     | BIND   | /a b             | true
                    type=cache,Target=/c           | CACHE  | /c               | true
                    type=cache,target=/c,readonly  | CACHE  | /c               | false
                    type=tmpfs,target=/t,size=64MB | TMPFS  | /t               | true
                    type=secret,id=a/key           | SECRET | /run/secrets/key | false
                    type=secret,id=key,env=KEY     | SECRET | ''               | false
                    """)
    void flag_isRead(String flag, RunMount.Type type, String target, boolean writable) {
        RunMount mount = mounts("--mount=" + flag).getFirst();
        assertThat(mount.type()).isEqualTo(type);
        assertThat(mount.target()).isEqualTo(target);
        assertThat(mount.isWritable()).isEqualTo(writable);
    }

    @Test
    void repeatedFlags_areAllKept() {
        String flags =
                "--mount=type=secret,target=/root/.npmrc --mount=type=tmpfs,dst=/t,size=2GiB";
        assertThat(mounts(flags)).extracting(RunMount::mode).containsExactly(0400, 0755);
        assertThat(mounts(flags).getFirst().secretId()).isEqualTo(".npmrc");
        assertThat(mounts(flags).getLast().size()).isEqualTo("2G");
        assertThat(Dockerfile.read("RUN " + flags + " a").getFirst())
                .hasToString("RUN " + flags + " a");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    type=volume,target=/a         | type takes bind, cache
                    type=cache                    | needs target=PATH
                    type=secret                   | needs id=NAME
                    target=/a,sharing=locked      | type=bind has no option 'sharing'
                    type=cache,dst=/a,mode=9      | an octal number
                    type=cache,dst=/a,uid=me      | uid takes a number
                    type=cache,dst=/a,sharing=no  | shared, private or locked
                    type=secret,id=a,env=A;B      | the name of a variable
                    type=tmpfs,dst=/a,size=1,ro=x | true or false
                    """)
    void invalidFlag_isRefused(String flag, String message) {
        assertThatThrownBy(() -> mounts("--mount=" + flag)).hasMessageContaining(message);
    }
}
