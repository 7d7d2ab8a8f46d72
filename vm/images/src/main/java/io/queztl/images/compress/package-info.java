/**
 * Decoders for zstd, legacy LZ4 and lzop, which no Java library reads in the forms that we meet;
 * and streams that compress and decompress on further CPUs.
 */
package io.queztl.images.compress;
