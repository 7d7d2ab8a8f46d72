package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.GroupService;
import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.access.Role;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PermissionsTest {
    private static final Caller OPERATOR = new Caller("sam", Role.OPERATOR, "socket", null);

    /** A service that has one answer. */
    private static <T> T answering(Class<T> type, Object answer) {
        return type.cast(
                Proxy.newProxyInstance(
                        type.getClassLoader(), new Class<?>[] {type}, (_, _, _) -> answer));
    }

    private static Permissions withGroupOf(VmDefinition members, Home home) {
        Node node = answering(Node.class, answering(GroupService.class, members));
        return new Permissions(node, new HostRule(node, home));
    }

    @Test
    void groupWhoseMembersReachTheHost_isChangedOnlyByAnAdmin(@TempDir Path folder)
            throws Exception {
        Home home = new Home(Map.of("XDG_DATA_HOME", folder.toString()));
        VmDefinition plain = VmJson.definition(JsonObject.tracked(Map.of()), home);
        VmDefinition tied =
                VmJson.definition(
                        JsonObject.tracked(Map.of("nets", List.of("user,host-access"))), home);
        for (String action : List.of("group.scale", "group.update", "group.remove")) {
            ServiceCall call = new ServiceCall(action, List.of("web", plain));
            withGroupOf(plain, home).check(OPERATOR, call);
            withGroupOf(tied, home).check(Caller.LOCAL, call);
            assertThatThrownBy(() -> withGroupOf(tied, home).check(OPERATOR, call))
                    .hasMessageContaining("only an admin can use group 'web'");
        }
    }
}
