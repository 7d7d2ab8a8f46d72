import org.jspecify.annotations.NullMarked;

/** Virtual machines for Java programs. */
@NullMarked
module io.queztl {
    requires static transitive org.jspecify;
    requires io.queztl.images;
    requires io.queztl.vmm;
    requires io.queztl.base;
    requires io.queztl.api;
    requires io.queztl.store;
    requires io.queztl.guests;
    requires io.queztl.node;

    exports io.queztl;
}
