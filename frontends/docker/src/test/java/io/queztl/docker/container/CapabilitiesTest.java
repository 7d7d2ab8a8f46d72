package io.queztl.docker.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.ProcessSettings;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CapabilitiesTest {
    /** Returns the bounding set as Linux 6.1 shows it. */
    private static String bounding(String host, String argument) throws Exception {
        Capabilities own = Capabilities.of(JsonObject.of(Json.parse(host)), List.of(argument));
        String dropped =
                new ProcessSettings(
                                List.of(),
                                List.of(),
                                own.dropped(),
                                own.added(),
                                false,
                                null,
                                false,
                                false,
                                null,
                                null)
                        .encoded()
                        .replaceAll("\\D", "");
        return Long.toHexString(~Long.parseUnsignedLong("0" + dropped) & 0x1ffffffffffL);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    {}                                      | sh                      | a80425fb
                    {"CapDrop":["cap_chown"]}               | sh                      | a80425fa
                    {"CapAdd":["SYS_ADMIN"]}                | sh                      | a82425fb
                    {"CapDrop":["KILL"],"CapAdd":["KILL"]}  | sh                      | a80425fb
                    {"CapDrop":["all"],"CapAdd":["KILL"]}   | sh                      | 20
                    {"CapDrop":["CHOWN"],"CapAdd":["ALL"]}  | sh                      | 1fffffffffe
                    {"CapDrop":["ALL"],"Privileged":true}   | sh                      | 1ffffffffff
                    {}                                      | /sbin/init              | 1ffffffffff
                    {}                                      | a; exec /bin/systemd -b | 1ffffffffff
                    {}                                      | ls /sbin/init           | a80425fb
                    """)
    void followDockersRules(String host, String argument, String expected) throws Exception {
        assertThat(bounding(host, argument)).isEqualTo(expected);
    }

    @Test
    void unknownName_isRefused() {
        assertThatThrownBy(() -> bounding("{\"CapDrop\":[\"FLY\"]}", "sh"))
                .hasMessageContainingAll("--cap-drop", "'FLY'");
    }
}
