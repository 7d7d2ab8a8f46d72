import org.jspecify.annotations.NullMarked;

/** Virtual machines for tests. */
@NullMarked
module io.queztl.junit {
    requires static transitive org.jspecify;
    requires transitive io.queztl;
    requires transitive org.junit.jupiter.api;

    exports io.queztl.junit;
}
