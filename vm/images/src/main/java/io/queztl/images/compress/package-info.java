/**
 * Decoders for zstd, legacy LZ4 and lzop, which no Java library reads in the forms that we meet.
 */
package io.queztl.images.compress;
