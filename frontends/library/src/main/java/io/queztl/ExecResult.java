package io.queztl;

/**
 * The result of a program that ran in the guest.
 *
 * @param status its exit status
 * @param output its standard output, decoded as UTF-8
 * @param errors its standard error, decoded as UTF-8
 */
public record ExecResult(int status, String output, String errors) {}
