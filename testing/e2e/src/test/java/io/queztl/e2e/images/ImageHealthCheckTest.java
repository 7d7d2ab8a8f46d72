package io.queztl.e2e.images;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.e2e.docker.DockerFixture;
import io.queztl.e2e.support.Queztl;
import io.queztl.node.LocalNode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An image's HEALTHCHECK runs in a VM whose definition does not mention it. */
@Timeout(1200)
class ImageHealthCheckTest extends DockerFixture {
    @Test
    void createdVm_runsTheHealthCheckOfItsImage() throws Exception {
        String checked = image + "-checked";
        String dockerfile = "FROM %s\nHEALTHCHECK --interval=1s CMD [\"true\"]\n".formatted(image);
        Queztl.Result build = docker(dockerfile, "build", "-t", checked, "-");
        assertThat(build.status()).as(build.toString()).isZero();
        Home home = home();
        Node node = new LocalNode(home);
        String spec =
                """
                {"version":1,"name":"a","devices":[{"kind":"agent"}],
                 "guest":{"kind":"image","image":"%s","command":["sleep","10000"]}}\
                """
                        .formatted(checked);
        node.create(VmDefinition.of(VmSpecJson.read(spec, "the test's VM", home)));
        node.start("a", line -> {});

        await("the first check").until(() -> !"starting".equals(node.get("a").health()));
        assertThat(node.get("a").health()).isEqualTo("healthy");
    }
}
