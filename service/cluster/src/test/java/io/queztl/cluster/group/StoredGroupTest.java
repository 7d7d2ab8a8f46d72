package io.queztl.cluster.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.rpc.RpcJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.cluster.state.Group;
import io.queztl.cluster.state.GroupMember;
import io.queztl.cluster.state.GroupMember.Phase;
import io.queztl.cluster.state.Groups;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** A group in a halted roll-out, as state version 2 stores it. The text must never change. */
final class StoredGroupTest {
    private static final String GROUPS =
            """
            {"web":{"name":"web","id":"1d","serial":9,
            "policy":{"min":1,"max":4,"cpuTarget":60,"shrinkAfterSeconds":300,"startTimeoutSeconds":180,"drainTimeoutSeconds":30},
            "networking":{"addresses":{"shop":"10.92.3.25"},"ports":[{"address":"127.0.0.1","port":8080,"guestPort":80,"udp":false}]},
            "revision":{"number":2,"definition":"{}","image":"nginx:2","digest":"sha256:02","origin":"b"},
            "previous":{"number":1,"definition":"{}","image":"nginx:1","digest":"sha256:01","origin":"a"},
            "removing":false,
            "status":{"desired":1,"members":{"f1":{"id":"f1","number":3,"node":"a","revision":1,"phase":"serving"}},
            "lastNumber":4,"failures":0,"halted":true,"problem":"web-4 failed",
            "events":[{"time":"2026-01-01T00:00:00Z","event":"halt","message":"web-4 failed"}]}}}
            """;

    @Test
    void groupOfVersion2_isReadAndWrittenWhole() throws Exception {
        RecordJson json = RpcJson.of(new Home(Map.of()));
        Map<?, ?> stored = (Map<?, ?>) Objects.requireNonNull(Json.parse(GROUPS));
        Groups groups = json.read(Groups.class, stored);

        Group web = groups.get("web");
        assertThat(web.members()).containsExactly(new GroupMember("f1", 3, "a", 1, Phase.SERVING));
        assertThat(web.target().image()).isEqualTo("nginx:1");
        assertThat(Json.parse(Json.write(json.write(groups)))).isEqualTo(stored);
    }
}
