package io.queztl;

import java.io.Serializable;

public record GuestExit(int status, String reason) implements Serializable {}
