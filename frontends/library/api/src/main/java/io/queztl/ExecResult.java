package io.queztl;

public record ExecResult(int status, String output, String errors) {}
