package io.queztl.guests.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.CommandException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class KernelConfigTest {
    @TempDir private Path folder = Path.of("");

    private static KernelConfig config(String text) {
        KernelConfig config = new KernelConfig();
        config.add(text, "test");
        return config;
    }

    @Test
    void optionSetTwice_hasTheLastValue() {
        KernelConfig config = config("CONFIG_A=y\nCONFIG_B=\"x y\"\n# CONFIG_A is not set\n");
        config.add("CONFIG_B=16\n#CONFIG_C=y\n\n  CONFIG_D=0x10  \n", "more");
        assertThat(config).hasToString("# CONFIG_A is not set\nCONFIG_B=16\nCONFIG_D=0x10\n");
    }

    @Test
    void wantedOptions_thatTheKernelDoesNotHave_areFound() {
        KernelConfig wanted = config("CONFIG_A=y\nCONFIG_B=y\nCONFIG_C=n\nCONFIG_D=64\nCONFIG_E=m");
        KernelConfig made = config("CONFIG_A=y\n# CONFIG_B is not set\nCONFIG_C=y\nCONFIG_D=8");
        assertThat(wanted.missingIn(made)).containsExactly("CONFIG_B", "CONFIG_D", "CONFIG_E");
        assertThat(wanted.modules()).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "CONFIG_A",
                "CONFIG_A=",
                "CONFIG_A=yes",
                "A=y",
                "CONFIG_A=\"x",
                "\u0000\u0001"
            })
    void lineThatSetsNothing_isNamed(String line) throws Exception {
        Path file = Files.writeString(folder.resolve("my.config"), "# mine\n\n" + line + "\n");
        assertThatThrownBy(() -> new KernelConfig().add(file))
                .isInstanceOf(CommandException.class)
                .hasMessageStartingWith("invalid line 3 of " + file + ": ")
                .hasMessageMatching("[ -~]*");
    }

    @Test
    void fileThatIsNotThere_isNamed() {
        assertThatThrownBy(() -> new KernelConfig().add(folder.resolve("none")))
                .isInstanceOf(CommandException.class)
                .hasMessageContaining("cannot read the configuration");
    }

    @ParameterizedTest
    @EnumSource
    void fragment_setsEachOptionOnce_andBeginsWithWhatItIsFor(Fragment fragment) {
        assertThat(fragment.text()).startsWith("# ").endsWith("\n");
        Set<String> seen = new HashSet<>();
        Matcher options = Pattern.compile("(?m)^(?:# )?(CONFIG_\\w+)").matcher(fragment.text());
        while (options.find()) {
            assertThat(seen.add(options.group(1))).as(options.group(1)).isTrue();
        }
        assertThat(seen).isNotEmpty();
        assertThat(KernelConfig.of(Set.of(fragment))).asString().hasLineCount(seen.size());
    }

    @Test
    void fragments_areAddedToTheUsualOnes_tinyTakesThePlaceOfContainers() {
        assertThat(Fragment.with(Set.of()))
                .containsExactly(Fragment.BASE, Fragment.VIRTIO, Fragment.CONTAINERS);
        assertThat(Fragment.with(Set.of(Fragment.DEBUG, Fragment.TINY)))
                .containsExactly(Fragment.BASE, Fragment.VIRTIO, Fragment.DEBUG, Fragment.TINY);
    }
}
