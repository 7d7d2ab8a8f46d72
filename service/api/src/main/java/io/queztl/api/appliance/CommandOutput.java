package io.queztl.api.appliance;

/** The exit status, standard output and standard error of a command that has run on a node. */
public record CommandOutput(int status, String output, String errors) {}
