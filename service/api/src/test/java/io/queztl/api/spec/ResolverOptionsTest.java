package io.queztl.api.spec;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class ResolverOptionsTest {
    @Test
    void optionsOfTheHost_arePassedOn_unlessTheContainerHasSome() {
        String pod = "search a.b\noptions ndots:5 $(x) # rotate\n#options debug\noptions\tedns0\n";
        assertThat(DnsSettings.withHostOptions(null, pod))
                .isEqualTo(new DnsSettings(List.of(), List.of(), List.of("ndots:5", "edns0")));
        DnsSettings own = new DnsSettings(List.of(), List.of(), List.of("ndots:1"));
        assertThat(DnsSettings.withHostOptions(own, pod)).isEqualTo(own);
        assertThat(DnsSettings.withHostOptions(null, "options edns0 trust-ad\n")).isNull();
    }
}
