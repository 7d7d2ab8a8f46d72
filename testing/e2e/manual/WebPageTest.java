// The example of docs/tutorials/testcontainers.md, whose transcript runs it.
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.URI;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.images.builder.Transferable;

class WebPageTest {
    @Test
    void page_isServed() throws Exception {
        try (GenericContainer<?> web = new GenericContainer<>("busybox:1.36")) {
            web.withCommand("httpd", "-f", "-h", "/site")
                    .withCopyToContainer(Transferable.of("hello"), "/site/index.html")
                    .withExposedPorts(80)
                    .waitingFor(Wait.forHttp("/").withStartupTimeout(Duration.ofMinutes(3)))
                    .start();
            URI page = URI.create("http://" + web.getHost() + ":" + web.getMappedPort(80));
            try (var in = page.toURL().openStream()) {
                assertEquals("hello", new String(in.readAllBytes()));
            }
        }
    }
}
