package io.queztl.store.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.vmm.config.NetConfig;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class HostAccessTest {
    private static final Home HOME = new Home(System.getenv());

    private final Set<Type> seen = new HashSet<>();
    private final List<String> unclassified = new ArrayList<>();

    private void walk(Type type) {
        if (type instanceof ParameterizedType generic) {
            List.of(generic.getActualTypeArguments()).forEach(this::walk);
        } else if (type instanceof Class<?> plain && seen.add(plain)) {
            if (plain.isRecord()) {
                walkRecord(plain);
            } else if (plain.isSealed() && plain.isInterface()) {
                List.of(plain.getPermittedSubclasses()).forEach(this::walk);
            }
        }
    }

    private void walkRecord(Class<?> type) {
        HostAccess.Rule rule = HostAccess.rule(type);
        if (rule == null) {
            unclassified.add(type.getName());
            return;
        }
        Set<String> classified = rule.components();
        for (RecordComponent component : type.getRecordComponents()) {
            if (classified != null && !classified.contains(component.getName())) {
                unclassified.add(type.getName() + "." + component.getName());
            } else if (classified != null) {
                walk(component.getGenericType());
            }
        }
    }

    @Test
    void everyComponentAndVariant_isClassified() {
        walk(VmSpec.class);
        assertThat(seen).contains(NetConfig.TapLink.class, Guest.Firmware.class);
        assertThat(unclassified).as("to be classified in HostAccess").isEmpty();
    }

    private static @Nullable String access(String options) {
        VmSpec plain = VmSpecJson.read("{\"version\":1}", "test", HOME);
        String text =
                "{\"version\":1,\"devices\":[{\"kind\":\"net\",\"link\":{\"kind\":\"user\",\"options\":{%s}}}]}";
        assertThat(HostAccess.first(plain)).isNull();
        return HostAccess.first(
                VmSpecJson.read(text.formatted(options.replace('\'', '"')), "test", HOME));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "'destinations':['example.org','10.0.2.2:80'] | access to 10.0.2.2:80",
                "'destinations':['fd00::a']                   | access to fd00::a",
                "'allowed':['127.0.0.0/8']                    | access to 127.0.0.0/8",
                "'resolvers':['127.0.0.1:5353']               | the DNS server 127.0.0.1",
                "'hostLoopback':true                          | the host's own services",
                "'forwards':[{'host':'127.0.0.1:5432','guestPort':80}] | the port 127.0.0.1:5432",
                "'forwards':[{'host':'0.0.0.0:0','guestPort':80}]      | the port 0.0.0.0:0"
            })
    void networkThatReachesTheHost_isNamed(String options, String expected) {
        assertThat(access(options)).isEqualTo(expected);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "'destinations':['*.example.org:443']",
                "'denied':['10.0.0.0/8'],'restricted':true",
                "'forwards':[{'host':'127.0.0.1:0','guestPort':80}]"
            })
    void networkThatOnlyLeadsOut_isHarmless(String options) {
        assertThat(access(options)).isNull();
    }
}
