package io.queztl.dsm.transport;

import java.io.Closeable;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * An authenticated connection to another node. One thread may read while another writes.
 *
 * @param connection closing it must wake both, and must not block
 */
public record Wire(InputStream in, OutputStream out, Closeable connection) {}
