package io.queztl.runner.cpu;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class AcceleratorChoiceTest {
    @Test
    void words_areThoseOfTheCommandLine() {
        assertThat(List.of("auto", "kvm", "software"))
                .map(AcceleratorChoice::parse)
                .containsExactly(
                        AcceleratorChoice.AUTO, AcceleratorChoice.KVM, AcceleratorChoice.SOFTWARE);
        CommandException e =
                assertThrows(CommandException.class, () -> AcceleratorChoice.parse("tcg"));
        assertThat(e.code()).isEqualTo(ErrorCode.INVALID_ARGUMENT);
        assertThat(e).hasMessageContaining("not 'tcg'");
    }

    @Test
    void auto_saysWhyItTakesTheSoftwareCpu() {
        DebugOptions all =
                new DebugOptions(
                        false,
                        null,
                        DebugOptions.Check.ALL,
                        false,
                        false,
                        DebugOptions.NONE.counters());
        VmSpec spec =
                new VmSpec(
                        null,
                        new Guest.Stock(null, new Guest.Linux(null, false, false, false)),
                        1,
                        512 << 20,
                        "max",
                        AcceleratorChoice.AUTO,
                        List.of(),
                        Map.of(),
                        null,
                        false,
                        false,
                        false,
                        all);
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        SelectedAccelerator processor =
                SelectedAccelerator.of(new Home(System.getenv()), spec, new PrintStream(err, true));
        assertThat(processor.accelerator().name()).isEqualTo("software");
        assertThat(err.toString().lines())
                .singleElement()
                .asString()
                .contains("--check")
                .endsWith("need it.");
    }
}
