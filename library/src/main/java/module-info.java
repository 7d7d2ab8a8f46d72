import org.jspecify.annotations.NullMarked;

/** Virtual machines for Java programs. */
@NullMarked
module io.queztl {
    requires static transitive org.jspecify;
    requires io.queztl.images;
    requires io.queztl.server;
    requires io.queztl.vmm;

    exports io.queztl;
}
