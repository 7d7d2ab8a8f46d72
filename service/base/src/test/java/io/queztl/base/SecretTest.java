package io.queztl.base;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.Redaction;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SecretTest {
    public record Login(Secret password, Map<String, Secret> variables) {}

    @Test
    void recordWithSecrets_printsNone_andHasStringsInJson() throws Exception {
        Login login = new Login(Secret.of("hunter2"), Map.of("A", Secret.of("b")));
        assertThat(login).hasToString("Login[password=***, variables={A=***}]");
        Map<String, ?> json = RecordJson.PLAIN.write(login);
        assertThat(Json.write(json))
                .isEqualTo("{\"password\":\"hunter2\",\"variables\":{\"A\":\"b\"}}");
        assertThat(RecordJson.PLAIN.read(Login.class, json)).isEqualTo(login);
        assertThat(login.password()).isNotEqualTo(Secret.of("hunter3"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "get 'http://ana:pw@host/a' again   | get 'http://ana:***@host/a' again",
                "rest:https://ana:p/w@d@host:8000/  | rest:https://ana:***@host:8000/",
                "s3:http://ana@corp:1234@host       | s3:http://ana@corp:***@host",
                "socks5://:pw@[::1]:1080            | socks5://:***@[::1]:1080",
                "http://a:b@c and http://d:e@f      | http://a:***@c and http://d:***@f",
                "https://0123456789abcdefghij@host  | https://***@host",
                "https://0123456789abcdefghij:x@h   | https://***@h",
                "join queztl1.MTI3LjAu.abc-def_ghi.0a1b2c now | join *** now"
            })
    void messageThatQuotesASecret_hidesIt(String text, String shown) {
        assertThat(CommandException.usage(text)).hasMessage(shown);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "http://host:5000/app@sha256:00",
                "http://[::1]:5000/app@sha256:00",
                "ssh://git@host/repository",
                "http://host:80 refuses ana@corp",
                "{\"a\":\"nbd://host:1\",\"b\":\"app@sha256:00\"}"
            })
    void textWithoutASecret_isUnchanged(String text) {
        assertThat(Redaction.apply(text)).isEqualTo(text);
    }
}
