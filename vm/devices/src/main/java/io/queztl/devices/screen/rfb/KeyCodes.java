package io.queztl.devices.screen.rfb;

import java.util.HashMap;
import java.util.Map;

/** Translates the keys of viewers into the codes of Linux's {@code input-event-codes.h}. */
final class KeyCodes {
    /** No key has this code. */
    static final int NONE = 0;

    static final int LEFT_SHIFT = 42;
    static final int RIGHT_SHIFT = 54;

    /** Up to here, Linux's codes are the scan codes of the PC/XT. */
    private static final int LAST_PLAIN = 0x58;

    /** The characters of a US keyboard by their code, without and with Shift. */
    private static final String UNSHIFTED =
            "\0\0" + "1234567890-=\0\0qwertyuiop[]\0\0asdfghjkl;'`\0\\zxcvbnm,./\0\0\0 ";

    private static final String SHIFTED =
            "\0\0!@#$%^&*()_+\0\0QWERTYUIOP{}\0\0ASDFGHJKL:\"~\0|ZXCVBNM<>?";

    /**
     * The other keys: name, Linux's code, the scan code with 0x80 in place of the prefix 0xe0, and
     * X11's keysyms. Caps Lock has no keysym here: the keysyms of letters have their case already.
     */
    private static final String OTHERS =
            """
            Escape 1 01 ff1b; Backspace 14 0e ff08; Tab 15 0f ff09 fe20; Enter 28 1c ff0d
            LeftCtrl 29 1d ffe3; LeftShift 42 2a ffe1; RightShift 54 36 ffe2; LeftAlt 56 38 ffe9 ffe7
            RightCtrl 97 9d ffe4; RightAlt 100 b8 ffea ffe8 fe03; LeftMeta 125 db ffeb
            RightMeta 126 dc ffec; Menu 127 dd ff67; NumLock 69 45 ff7f; ScrollLock 70 46 ff14
            F1 59 3b ffbe; F2 60 3c ffbf; F3 61 3d ffc0; F4 62 3e ffc1; F5 63 3f ffc2; F6 64 40 ffc3
            F7 65 41 ffc4; F8 66 42 ffc5; F9 67 43 ffc6; F10 68 44 ffc7; F11 87 57 ffc8; F12 88 58 ffc9
            Home 102 c7 ff50; Up 103 c8 ff52; PageUp 104 c9 ff55; Left 105 cb ff51; Right 106 cd ff53
            End 107 cf ff57; Down 108 d0 ff54; PageDown 109 d1 ff56; Insert 110 d2 ff63
            Delete 111 d3 ffff; Print 99 b7 ff61; SysRq 99 54 ff15; Pause 119 c6 ff13
            Pad7 71 47 ffb7 ff95; Pad8 72 48 ffb8 ff97; Pad9 73 49 ffb9 ff9a; PadMinus 74 4a ffad
            Pad4 75 4b ffb4 ff96; Pad5 76 4c ffb5 ff9d; Pad6 77 4d ffb6 ff98; PadPlus 78 4e ffab
            Pad1 79 4f ffb1 ff9c; Pad2 80 50 ffb2 ff99; Pad3 81 51 ffb3 ff9b; Pad0 82 52 ffb0 ff9e
            PadDot 83 53 ffae ff9f; PadStar 55 37 ffaa; PadEnter 96 9c ff8d; PadSlash 98 b5 ffaf
            PadEqual 117 59 ffbd; PadComma 121 7e ffac; Mute 113 a0; VolumeDown 114 ae; VolumeUp 115 b0
            Kana 93 70; Ro 89 73; Henkan 92 79; Muhenkan 94 7b; Yen 124 7d; Hangul 122 72; Hanja 123 71
            """;

    private static final Map<Integer, Integer> BY_SCAN_CODE = new HashMap<>();
    private static final Map<Integer, Integer> BY_KEYSYM = new HashMap<>();

    static {
        for (String row : OTHERS.strip().split("; |\n", -1)) {
            String[] words = row.split(" ", -1);
            int code = Integer.parseInt(words[1]);
            BY_SCAN_CODE.put(Integer.parseInt(words[2], 16), code);
            for (int i = 3; i < words.length; i++) {
                BY_KEYSYM.put(Integer.parseInt(words[i], 16), code);
            }
        }
    }

    private KeyCodes() {}

    /** Returns the key at a position of the keyboard, or {@link #NONE}. */
    static int ofScanCode(int scanCode) {
        return BY_SCAN_CODE.getOrDefault(
                scanCode, scanCode > 0 && scanCode <= LAST_PLAIN ? scanCode : NONE);
    }

    /** Returns the key of a US keyboard that has a symbol, or {@link #NONE}. */
    static int ofKeysym(int keysym) {
        return isCharacter(keysym) || keysym == ' '
                ? Math.max(UNSHIFTED.indexOf(keysym), SHIFTED.indexOf(keysym))
                : BY_KEYSYM.getOrDefault(keysym, NONE);
    }

    /** Whether a symbol is a character that depends on Shift. */
    static boolean isCharacter(int keysym) {
        return keysym > ' ' && keysym <= '~';
    }

    /** Whether a character needs Shift. */
    static boolean isShifted(int keysym) {
        return SHIFTED.indexOf(keysym) >= 0;
    }
}
