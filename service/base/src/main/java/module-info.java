import org.jspecify.annotations.NullMarked;

/** What all layers above the VMM share: errors, JSON, a node's folders, and this process. */
@NullMarked
module io.queztl.base {
    requires transitive org.jspecify; // RecordJson reads @Nullable at run time
    requires io.queztl.linux;
    requires io.queztl.machine;
    requires tools.jackson.core;
    requires jdk.unsupported;

    exports io.queztl.base;
    exports io.queztl.base.files;
    exports io.queztl.base.json;
    exports io.queztl.base.process;
    exports io.queztl.base.tls;
}
