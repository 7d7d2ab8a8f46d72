package io.queztl.api.spec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.base.CommandException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProcessSettingsTest {
    private static List<String> list(String words) {
        return words.isEmpty() ? List.of() : List.of(words.split(" "));
    }

    private static ProcessSettings of(String ulimits, String groups, String drop, String add) {
        return new ProcessSettings(
                list(ulimits),
                list(groups),
                list(drop),
                list(add),
                false,
                null,
                false,
                false,
                null,
                null);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    ''|''|''|''|''
                    nofile=5 core=0:-1 nofile=7:9|''|''|''|l4:0:18446744073709551615,l7:7:9,
                    ''|audio 7|''|''|gaudio,g7,
                    ''|''|cap_chown NET_RAW|''|c8193,
                    ''|''|all|CHOWN|c18446744073709551614,
                    ''|''|KILL|KILL|''
                    ''|''|ALL KILL|ALL|c32,
                    ''|''|CHECKPOINT_RESTORE|''|c1099511627776,
                    """)
    void encoded_followsDockersRules(
            String ulimits, String groups, String drop, String add, String encoded) {
        assertThat(of(ulimits, groups, drop, add).encoded()).isEqualTo(encoded);
    }

    @ParameterizedTest
    @CsvSource({
        "files=1,'','',--ulimit",
        "nofile,'','',--ulimit",
        "nofile=2:1,'','',--ulimit",
        "nofile=-1:1,'','',--ulimit",
        "nofile=1:2:3,'','',--ulimit",
        "'','a,n','',--group-add",
        "'',4294967296,'',--group-add",
        "'','',FLY,--cap-drop"
    })
    void wrongValue_isRefusedByItsOption(
            String ulimits, String groups, String drop, String option) {
        assertThatThrownBy(() -> of(ulimits, groups, drop, ""))
                .isInstanceOf(CommandException.class)
                .hasMessageStartingWith(option);
    }

    @ParameterizedTest
    @CsvSource({
        "SIGQUIT,3",
        "winch,28",
        "SYS,31",
        "9,9",
        "SIGRTMIN+3,37",
        "RTMAX-1,63",
        "65,0",
        "X,0"
    })
    void signalName_hasItsNumber(String name, int number) {
        assertThat(SignalName.number(name).orElse(0)).isEqualTo(number);
    }

    @Test
    void emptySettings_leaveADescriptionAsItWas() {
        DnsSettings none = new DnsSettings(List.of(), List.of(), List.of());
        assertThat(ContainerSetup.NONE.with(ProcessSettings.NONE).with(none))
                .isEqualTo(ContainerSetup.NONE);
    }
}
