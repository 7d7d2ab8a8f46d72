package io.queztl.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VmDefinitionJsonTest {
    private static final Home HOME = new Home(Map.of("XDG_DATA_HOME", "/nonexistent"));
    private static final String AGENT = "'devices':[{'kind':'agent'}]";
    private static final String IMAGE =
            "'guest':{'kind':'image','image':'alpine','changes':{'user':'www'}}";

    private static Map<?, ?> parse(String text) throws Exception {
        return (Map<?, ?>) Objects.requireNonNull(Json.parse(text));
    }

    private static VmDefinition read(String members) throws Exception {
        String text = ("{'version':1," + members + "}").replace('\'', '"');
        return VmDefinitionJson.readDescription(parse(text), "vm.json", HOME);
    }

    @Test
    void plainDescription_isWrittenAsBefore() throws Exception {
        VmDefinition definition = read("'cpus':2");

        assertThat(definition).isEqualTo(VmDefinition.of(definition.spec()));
        assertThat(VmDefinitionJson.write(definition, HOME))
                .isEqualTo(VmSpecJson.write(definition.spec(), HOME));
    }

    @Test
    void allComponents_surviveARoundTrip() throws Exception {
        VmDefinition definition =
                read(
                        AGENT
                                + ",'restart':'on-failure:3','labels':{'a':'\\u00e4'},"
                                + "'health':{'test':['CMD','true'],'shell':['bash'],'user':'u','intervalMillis':1,"
                                + "'timeoutMillis':2,'startMillis':3,'startIntervalMillis':4,'retries':5}");

        assertThat(definition.restart()).hasToString("on-failure:3");
        assertThat(Objects.requireNonNull(definition.health()).check())
                .isEqualTo(new HealthCheck(List.of("true"), "u", 1, 2, 5, 3, 4));
        assertThat(
                        VmDefinitionJson.readDescription(
                                parse(VmDefinitionJson.write(definition, HOME)), "x", HOME))
                .isEqualTo(definition);
        VmDefinition message =
                definition.withRestart(Restart.NO).withAutoRemove(true).withFolder(Path.of("/a"));
        assertThat(
                        VmDefinitionJson.read(
                                parse(Json.write(VmDefinitionJson.members(message, HOME))),
                                "x",
                                HOME))
                .isEqualTo(message);
    }

    @Test
    void imageWithAnAgent_runsItsHealthCheckUnlessThatIsDisabled() throws Exception {
        assertThat(read(IMAGE + "," + AGENT).effectiveHealth())
                .extracting(HealthCheckSpec::user)
                .isEqualTo("www");
        assertThat(read(IMAGE + "," + AGENT + ",'health':{'test':['NONE']}").effectiveHealth())
                .isNull();
        assertThat(read(IMAGE).effectiveHealth()).isNull();
        assertThat(read(AGENT).effectiveHealth()).isNull();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "'restart':'often' | invalid 'restart'",
                "'restart':true | 'restart' must be a string",
                "'labels':{'a':1} | the label 'a'",
                "'autoRemove':true | 'autoRemove'",
                "'health':[] | 'health' must be an object",
                "'health':{'every':1} | unknown field 'health.every'",
                "'health':{'test':'true'} | 'health.test' must be an array",
                "'health':{'retries':-1} | 'health.retries' must be a whole number",
                "'health':{'test':['CMD','true']} | the device 'agent'",
                AGENT + ",'health':{'test':['true']} | invalid health check",
                AGENT + ",'health':{'retries':2} | has no command",
            })
    void invalidKey_isNamedInTheError(String members, String message) {
        assertThatThrownBy(() -> read(members))
                .isInstanceOf(CommandException.class)
                .hasMessageStartingWith("vm.json")
                .hasMessageContaining(message);
    }
}
