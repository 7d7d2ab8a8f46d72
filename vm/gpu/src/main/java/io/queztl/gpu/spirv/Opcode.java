package io.queztl.gpu.spirv;

import java.util.Arrays;

/** The instructions of SPIR-V that OpenCL C 1.2 needs (SPIR-V specification, "Instructions"). */
public enum Opcode {
    NOP(0, 0),
    UNDEF(1, 2),
    NAME(5, 0),
    STRING(7, 1),
    LINE(8, 0),
    EXT_INST_IMPORT(11, 1),
    EXT_INST(12, 2),
    MEMORY_MODEL(14, 0),
    ENTRY_POINT(15, 0),
    EXECUTION_MODE(16, 0),
    TYPE_VOID(19, 1),
    TYPE_BOOL(20, 1),
    TYPE_INT(21, 1),
    TYPE_FLOAT(22, 1),
    TYPE_VECTOR(23, 1),
    TYPE_IMAGE(25, 1),
    TYPE_SAMPLER(26, 1),
    TYPE_SAMPLED_IMAGE(27, 1),
    TYPE_ARRAY(28, 1),
    TYPE_STRUCT(30, 1),
    TYPE_OPAQUE(31, 1),
    TYPE_POINTER(32, 1),
    TYPE_FUNCTION(33, 1),
    TYPE_EVENT(34, 1),
    TYPE_FORWARD_POINTER(39, 0),
    CONSTANT_TRUE(41, 2),
    CONSTANT_FALSE(42, 2),
    CONSTANT(43, 2),
    CONSTANT_COMPOSITE(44, 2),
    CONSTANT_NULL(46, 2),
    SPEC_CONSTANT_COMPOSITE(51, 2),
    SPEC_CONSTANT_OP(52, 2),
    FUNCTION(54, 2),
    FUNCTION_PARAMETER(55, 2),
    FUNCTION_END(56, 0),
    FUNCTION_CALL(57, 2),
    VARIABLE(59, 2),
    LOAD(61, 2),
    STORE(62, 0),
    COPY_MEMORY(63, 0),
    COPY_MEMORY_SIZED(64, 0),
    ACCESS_CHAIN(65, 2),
    IN_BOUNDS_ACCESS_CHAIN(66, 2),
    PTR_ACCESS_CHAIN(67, 2),
    IN_BOUNDS_PTR_ACCESS_CHAIN(70, 2),
    DECORATE(71, 0),
    GROUP_DECORATE(74, 0),
    VECTOR_EXTRACT_DYNAMIC(77, 2),
    VECTOR_INSERT_DYNAMIC(78, 2),
    VECTOR_SHUFFLE(79, 2),
    COMPOSITE_CONSTRUCT(80, 2),
    COMPOSITE_EXTRACT(81, 2),
    COMPOSITE_INSERT(82, 2),
    COPY_OBJECT(83, 2),
    CONVERT_F_TO_U(109, 2),
    CONVERT_F_TO_S(110, 2),
    CONVERT_S_TO_F(111, 2),
    CONVERT_U_TO_F(112, 2),
    U_CONVERT(113, 2),
    S_CONVERT(114, 2),
    F_CONVERT(115, 2),
    CONVERT_PTR_TO_U(117, 2),
    SAT_CONVERT_S_TO_U(118, 2),
    SAT_CONVERT_U_TO_S(119, 2),
    CONVERT_U_TO_PTR(120, 2),
    BITCAST(124, 2),
    S_NEGATE(126, 2),
    F_NEGATE(127, 2),
    I_ADD(128, 2),
    F_ADD(129, 2),
    I_SUB(130, 2),
    F_SUB(131, 2),
    I_MUL(132, 2),
    F_MUL(133, 2),
    U_DIV(134, 2),
    S_DIV(135, 2),
    F_DIV(136, 2),
    U_MOD(137, 2),
    S_REM(138, 2),
    F_REM(140, 2),
    VECTOR_TIMES_SCALAR(142, 2),
    DOT(148, 2),
    ANY(154, 2),
    ALL(155, 2),
    IS_NAN(156, 2),
    IS_INF(157, 2),
    IS_FINITE(158, 2),
    IS_NORMAL(159, 2),
    SIGN_BIT_SET(160, 2),
    LESS_OR_GREATER(161, 2),
    ORDERED(162, 2),
    UNORDERED(163, 2),
    LOGICAL_EQUAL(164, 2),
    LOGICAL_NOT_EQUAL(165, 2),
    LOGICAL_OR(166, 2),
    LOGICAL_AND(167, 2),
    LOGICAL_NOT(168, 2),
    SELECT(169, 2),
    I_EQUAL(170, 2),
    I_NOT_EQUAL(171, 2),
    U_GREATER_THAN(172, 2),
    S_GREATER_THAN(173, 2),
    U_GREATER_THAN_EQUAL(174, 2),
    S_GREATER_THAN_EQUAL(175, 2),
    U_LESS_THAN(176, 2),
    S_LESS_THAN(177, 2),
    U_LESS_THAN_EQUAL(178, 2),
    S_LESS_THAN_EQUAL(179, 2),
    F_ORD_EQUAL(180, 2),
    F_UNORD_EQUAL(181, 2),
    F_ORD_NOT_EQUAL(182, 2),
    F_UNORD_NOT_EQUAL(183, 2),
    F_ORD_LESS_THAN(184, 2),
    F_UNORD_LESS_THAN(185, 2),
    F_ORD_GREATER_THAN(186, 2),
    F_UNORD_GREATER_THAN(187, 2),
    F_ORD_LESS_THAN_EQUAL(188, 2),
    F_UNORD_LESS_THAN_EQUAL(189, 2),
    F_ORD_GREATER_THAN_EQUAL(190, 2),
    F_UNORD_GREATER_THAN_EQUAL(191, 2),
    SHIFT_RIGHT_LOGICAL(194, 2),
    SHIFT_RIGHT_ARITHMETIC(195, 2),
    SHIFT_LEFT_LOGICAL(196, 2),
    BITWISE_OR(197, 2),
    BITWISE_XOR(198, 2),
    BITWISE_AND(199, 2),
    NOT(200, 2),
    BIT_REVERSE(204, 2),
    BIT_COUNT(205, 2),
    CONTROL_BARRIER(224, 0),
    MEMORY_BARRIER(225, 0),
    ATOMIC_LOAD(227, 2),
    ATOMIC_STORE(228, 0),
    ATOMIC_EXCHANGE(229, 2),
    ATOMIC_COMPARE_EXCHANGE(230, 2),
    ATOMIC_COMPARE_EXCHANGE_WEAK(231, 2),
    ATOMIC_I_INCREMENT(232, 2),
    ATOMIC_I_DECREMENT(233, 2),
    ATOMIC_I_ADD(234, 2),
    ATOMIC_I_SUB(235, 2),
    ATOMIC_S_MIN(236, 2),
    ATOMIC_U_MIN(237, 2),
    ATOMIC_S_MAX(238, 2),
    ATOMIC_U_MAX(239, 2),
    ATOMIC_AND(240, 2),
    ATOMIC_OR(241, 2),
    ATOMIC_XOR(242, 2),
    PHI(245, 2),
    LOOP_MERGE(246, 0),
    SELECTION_MERGE(247, 0),
    LABEL(248, 1),
    BRANCH(249, 0),
    BRANCH_CONDITIONAL(250, 0),
    SWITCH(251, 0),
    RETURN(253, 0),
    RETURN_VALUE(254, 0),
    UNREACHABLE(255, 0),
    LIFETIME_START(256, 0),
    LIFETIME_STOP(257, 0),
    GROUP_ASYNC_COPY(259, 2),
    GROUP_WAIT_EVENTS(260, 0),
    NO_LINE(317, 0),
    /** Any other instruction. */
    UNKNOWN(-1, 0);

    private static final Opcode[] BY_NUMBER = new Opcode[NO_LINE.number + 1];

    static {
        Arrays.fill(BY_NUMBER, UNKNOWN);
        for (Opcode opcode : values()) {
            if (opcode != UNKNOWN) {
                BY_NUMBER[opcode.number] = opcode;
            }
        }
    }

    /** Its number in a module. */
    public final int number;

    /** The words before its operands: none, the result's id, or the result's type and id. */
    public final int resultWords;

    Opcode(int number, int resultWords) {
        this.number = number;
        this.resultWords = resultWords;
    }

    /** The opcode that has a number. */
    public static Opcode of(int number) {
        return number >= 0 && number < BY_NUMBER.length ? BY_NUMBER[number] : UNKNOWN;
    }

    /** Whether its number is in the range of two others, both included. */
    public boolean between(Opcode first, Opcode last) {
        return number >= first.number && number <= last.number;
    }
}
