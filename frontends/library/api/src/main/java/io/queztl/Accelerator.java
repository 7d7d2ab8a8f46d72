package io.queztl;

public enum Accelerator {
    AUTO,
    SOFTWARE,
    KVM
}
