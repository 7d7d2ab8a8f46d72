package io.queztl.images.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Names of RBD images, and the settings that they and the environment give. */
class RbdNameTest {
    @Test
    void fullName_isReadAndWrittenAlike() {
        String text = "rbd:pool/space/ïmage 1@snap:id=me:conf=/etc/a b.conf";
        assertThat(RbdName.parse(text))
                .isEqualTo(new RbdName("pool", "space", "ïmage 1", "snap", "me", "/etc/a b.conf"))
                .hasToString(text);
        assertThat(RbdName.parsePool("rbd:pool/space:id=me").withImage("a"))
                .hasToString("rbd:pool/space/a:id=me");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "rbd:",
                "pool/a",
                "rbd:pool",
                "rbd:/a",
                "rbd:p/",
                "rbd:p/a@",
                "rbd:p/n/a/b",
                "rbd:p/a\0b",
                "rbd:p/a:",
                "rbd:p/a:id=",
                "rbd:p/a:id=a:id=b",
                "rbd:p/a:conf=relative",
                "rbd:p/a:key=secret",
                "rbd:p:key=secret"
            })
    void malformedName_isRefusedWithoutShowingAKey(String text) {
        assertThatThrownBy(() -> RbdName.parse(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageNotContaining("secret");
    }

    @Test
    void settings_comeFromTheName_thenCephArgs_thenOtherVariables() throws CephException {
        RbdName plain = RbdName.parse("rbd:p/a");
        assertThat(CephSettings.of(plain, Map.of()))
                .isEqualTo(new CephSettings("ceph", "client.admin", null, List.of(), 30));
        assertThat(CephSettings.of(plain, Map.of("CEPH_CONF", "/a")).conf()).isEqualTo("/a");
        Map<String, String> all =
                Map.of(
                        "CEPH_CONF",
                        "/a",
                        "CEPH_KEYRING",
                        "/k",
                        "CEPH_ARGS",
                        " --id me --conf=/b -m host --cluster two ");
        List<String> rest = List.of("--keyring=/k", "-m", "host");
        assertThat(CephSettings.of(plain, all))
                .isEqualTo(new CephSettings("two", "client.me", "/b", rest, 30));
        assertThat(CephSettings.of(RbdName.parse("rbd:p/a:id=you:conf=/c"), all))
                .isEqualTo(new CephSettings("two", "client.you", "/c", rest, 30));
        assertThatThrownBy(() -> CephSettings.of(plain, Map.of("CEPH_ARGS", "--id")))
                .hasMessageContaining("needs a value");
        assertThatThrownBy(() -> CephSettings.of(plain, Map.of(CephSettings.TIMEOUT, "0")))
                .hasMessageContaining("number of seconds");
    }
}
