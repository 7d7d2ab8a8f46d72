package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Restart;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VmJsonTest {
    @TempDir Path folder = Path.of("");

    private static JsonObject body(String json) throws Exception {
        return JsonObject.tracked(Json.parse(json.replace('\'', '"')));
    }

    private VmDefinition definition(String json) throws Exception {
        String home = folder.toString();
        return VmJson.definition(
                body(json), new Home(Map.of("XDG_DATA_HOME", home, "XDG_RUNTIME_DIR", home)));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            textBlock =
                    """
                    {'ports':['x']}                   | ports
                    {'ports':['80'],'nets':['none']}  | ports
                    {'volumes':['x']}                 | volumes
                    {'volumes':['/:/a','/:/a']}       | volumes
                    {'disks':['a,b']}                 | disks
                    {'nets':['missing']}              | nets
                    {'nets':['user,mtu=1']}           | nets
                    {'allow':['?']}                   | allow
                    {'limits':'x'}                    | limits
                    {'memory':'lots'}                 | memory
                    {'maxMemory':'lots'}              | maxMemory
                    {'restart':'maybe'}               | restart
                    {'health':{'retries':'x'}}        | health.retries
                    {'spec':1}                        | spec
                    {'spec':{'version':1},'cpus':1}   | cpus
                    """)
    void badMember_isReportedByItsJsonName(String json, String member) {
        assertThatThrownBy(() -> definition(json))
                .hasMessageContaining("'" + member + "'")
                .hasMessageNotContaining("--")
                .satisfies(e -> assertThat(Problem.of(e).status()).isEqualTo(400));
    }

    @Test
    void valueThatLooksLikeAnOption_isQuotedUnchanged() {
        assertThatThrownBy(() -> definition("{'memory':'--net'}")).hasMessageContaining("'--net'");
    }

    @Test
    void membersBesideSpec_takePrecedence() throws Exception {
        String spec = "'spec':{'version':1,'restart':'always','labels':{'a':'1','b':'1'}}";
        assertThat(definition("{" + spec + "}").restart()).isEqualTo(Restart.parse("always"));
        VmDefinition vm = definition("{" + spec + ",'restart':'no','labels':{'b':'2'}}");
        assertThat(vm.restart()).isEqualTo(Restart.NO);
        assertThat(vm.labels()).isEqualTo(Map.of("a", "1", "b", "2"));
    }

    @Test
    void imageWithoutHealthMember_runsTheImagesCheck() throws Exception {
        assertThat(definition("{'image':'nginx'}").effectiveHealth()).isNotNull();
        assertThat(definition("{'image':'nginx','health':{'test':['NONE']}}").effectiveHealth())
                .isNull();
    }

    @Test
    void badUpdateOrProgram_isReportedByItsJsonName() {
        assertThatThrownBy(() -> VmJson.update(body("{'limits':'x'}")))
                .hasMessageStartingWith("'limits'");
        assertThatThrownBy(() -> VmJson.update(body("{'image':'x'}")))
                .hasMessageContaining("'image'");
        assertThatThrownBy(() -> VmJson.program(body("{'command':['a'],'environment':{}}")))
                .hasMessageStartingWith("'environment'");
    }
}
