import org.jspecify.annotations.NullMarked;

/** What tests of several modules share: oracles, text vectors and seeds. */
@NullMarked
module io.queztl.testkit {
    requires static transitive org.jspecify;
    requires transitive io.queztl.machine;
    requires org.assertj.core;
    requires org.awaitility;
    requires org.junit.jupiter.api;

    exports io.queztl.testkit;
    exports io.queztl.testkit.cpu;
    exports io.queztl.testkit.oracle;
    exports io.queztl.testkit.random;
    exports io.queztl.testkit.screen;
    exports io.queztl.testkit.state;
    exports io.queztl.testkit.time;
    exports io.queztl.testkit.vector;
    exports io.queztl.testkit.virtio;
}
