package io.queztl.base.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CacheFolderTest {
    /** An empty HOME would else mean the current folder. */
    @Test
    void home_thatIsNoFolder_isTheOneOfTheSystemsList() {
        Path home = Path.of(System.getProperty("user.home"));
        assertThat(CacheFolder.userHome(new Home(Map.of()))).isEqualTo(home);
        assertThat(CacheFolder.userHome(new Home(Map.of("HOME", "")))).isEqualTo(home);
        assertThat(CacheFolder.userHome(new Home(Map.of("HOME", "here")))).isEqualTo(home);
        assertThat(CacheFolder.userHome(new Home(Map.of("HOME", "/there"))))
                .isEqualTo(Path.of("/there"));
    }
}
