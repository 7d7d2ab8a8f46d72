package io.queztl.gpu.ir;

/** The comparisons of floating-point numbers, in the order of their numbers in x86. */
public enum Comparison {
    EQUAL,
    LESS,
    LESS_OR_EQUAL,
    UNORDERED
}
