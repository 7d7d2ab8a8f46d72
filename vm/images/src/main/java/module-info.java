import org.jspecify.annotations.NullMarked;

/**
 * What is on disks and in archives, for tools that run no VM, too. It reads what strangers wrote.
 */
@NullMarked
module io.queztl.images {
    requires static transitive org.jspecify;
    requires io.queztl.linux;
    requires aircompressor.v3;
    requires org.apache.commons.compress;

    exports io.queztl.images.archive;
    exports io.queztl.images.bootdisk;
    exports io.queztl.images.compress;
    exports io.queztl.images.disk;
    exports io.queztl.images.ext4;
    exports io.queztl.images.partition;
    exports io.queztl.images.tar;
    exports io.queztl.images.tree;
}
