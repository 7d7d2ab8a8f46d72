package io.queztl.gpu.compile;

/** The vector instructions that the compiler uses (Intel SDM, volume 2). */
enum Mnemonic {
    VMOVUPS(0, 1, 0x10),
    VMOVUPS_STORE(0, 1, 0x11),
    VMOVD(0x66, 1, 0x6e),
    VMOVD_STORE(0x66, 1, 0x7e),
    VMOVMSKPS(0, 1, 0x50),
    VPMASKMOVD_STORE(0x66, 2, 0x8e),
    VPMOVZXBD(0x66, 2, 0x31),
    VPMOVZXWD(0x66, 2, 0x33),
    VPMOVDB(0xf3, 2, 0x31),
    VPMOVDW(0xf3, 2, 0x33),
    VPBROADCASTD(0x66, 2, 0x58),
    VPBROADCASTD_GENERAL(0x66, 2, 0x7c),
    VPGATHERDD(0x66, 2, 0x90),
    VPSCATTERDD(0x66, 2, 0xa0),
    VPERMD(0x66, 2, 0x36),
    VBLENDVPS(0x66, 3, 0x4a),
    VPTERNLOGD(0x66, 3, 0x25),

    VPADDD(0x66, 1, 0xfe),
    VPSUBD(0x66, 1, 0xfa),
    VPMULLD(0x66, 2, 0x40),
    VPMULUDQ(0x66, 1, 0xf4, true),
    VPAND(0x66, 1, 0xdb),
    VPANDN(0x66, 1, 0xdf),
    VPOR(0x66, 1, 0xeb),
    VPXOR(0x66, 1, 0xef),
    VPSLLVD(0x66, 2, 0x47),
    VPSRLVD(0x66, 2, 0x45),
    VPSRAVD(0x66, 2, 0x46),
    VPROLVD(0x66, 2, 0x15),
    /** Shifts and rotations by an immediate; the register field says which. */
    SHIFT_WORDS(0x66, 1, 0x72),
    SHIFT_PAIRS(0x66, 1, 0x73, true),
    VPMINSD(0x66, 2, 0x39),
    VPMINUD(0x66, 2, 0x3b),
    VPMAXSD(0x66, 2, 0x3d),
    VPMAXUD(0x66, 2, 0x3f),

    VPCMPEQD(0x66, 1, 0x76),
    VPCMPGTD(0x66, 1, 0x66),
    VPCMPUD(0x66, 3, 0x1e),
    VPTEST(0x66, 2, 0x17),
    VPTESTMD(0x66, 2, 0x27),
    VPMOVM2D(0xf3, 2, 0x38),
    VPMOVM2Q(0xf3, 2, 0x38, true),
    KORTESTW(0, 1, 0x98),
    KXNORW(0, 1, 0x46),
    KMOVW_TO_GENERAL(0, 1, 0x93),

    VADDPS(0, 1, 0x58),
    VADDPD(0x66, 1, 0x58, true),
    VSUBPS(0, 1, 0x5c),
    VSUBPD(0x66, 1, 0x5c, true),
    VMULPS(0, 1, 0x59),
    VMULPD(0x66, 1, 0x59, true),
    VDIVPS(0, 1, 0x5e),
    VDIVPD(0x66, 1, 0x5e, true),
    VMINPS(0, 1, 0x5d),
    VMINPD(0x66, 1, 0x5d, true),
    VMAXPS(0, 1, 0x5f),
    VMAXPD(0x66, 1, 0x5f, true),
    VSQRTPS(0, 1, 0x51),
    VSQRTPD(0x66, 1, 0x51, true),
    VCMPPS(0, 1, 0xc2),
    VCMPPD(0x66, 1, 0xc2, true),
    VROUNDPS(0x66, 3, 0x08),
    VROUNDPD(0x66, 3, 0x09, true),
    VFMADD132PS(0x66, 2, 0x98),
    VFMADD132PD(0x66, 2, 0x98, true),
    VFMADD213PS(0x66, 2, 0xa8),
    VFMADD213PD(0x66, 2, 0xa8, true),
    VFMADD231PS(0x66, 2, 0xb8),
    VFMADD231PD(0x66, 2, 0xb8, true),
    VCVTDQ2PS(0, 1, 0x5b),
    VCVTDQ2PD(0xf3, 1, 0xe6),
    VCVTTPS2DQ(0xf3, 1, 0x5b),
    VCVTTPD2DQ(0x66, 1, 0xe6, true),
    VCVTPS2PD(0, 1, 0x5a),
    VCVTPD2PS(0x66, 1, 0x5a, true);

    /** The fields pp, mm and W of the VEX and EVEX prefixes. */
    final int prefix;

    final int map;
    final int wide;
    final int code;

    Mnemonic(int prefix, int map, int code) {
        this(prefix, map, code, false);
    }

    Mnemonic(int prefix, int map, int code, boolean wide) {
        this.prefix = prefix == 0 ? 0 : prefix == 0x66 ? 1 : 2;
        this.map = map;
        this.code = code;
        this.wide = wide ? 1 : 0;
    }

    /** This instruction for floats, or its twin for doubles. */
    Mnemonic forDoubles(boolean doubles) {
        return doubles ? values()[ordinal() + 1] : this;
    }

    /** Whether its memory operand is a whole vector, by whose size EVEX scales a short offset. */
    boolean takesWholeVector() {
        return switch (this) {
            case VPMOVZXBD, VPMOVZXWD, VPMOVDB, VPMOVDW, VCVTDQ2PD, VCVTPS2PD -> false;
            case VPBROADCASTD, VPGATHERDD, VPSCATTERDD, VMOVD, VMOVD_STORE -> false;
            default -> true;
        };
    }
}
