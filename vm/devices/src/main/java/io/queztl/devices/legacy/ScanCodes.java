package io.queztl.devices.legacy;

import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/**
 * What a PS/2 keyboard sends for Linux's key codes (Microsoft, "Keyboard Scan Code Specification").
 */
final class ScanCodes {
    private static final int EXTENDED = 0xe0;

    /** Linux's codes up to this one are those of set 1. */
    private static final int LAST_PLAIN = 88;

    /** The code of set 2 for each of set 1. */
    private static final byte[] SET_2 =
            HexFormat.of()
                    .parseHex(
                            "0076161e26252e363d3e46454e55660d"
                                    + "151d242d2c353c43444d545b5a141c1b"
                                    + "232b34333b424b4c520e125d1a22212a"
                                    + "32313a41494a597c1129580506040c03"
                                    + "0b830a0109777e6c757d7b6b73747969"
                                    + "727a7071000061780700001f272f");

    private ScanCodes() {}

    /** Returns the code of set 1 that follows the prefix; 0 if the key has none. */
    private static int extended(int key) {
        return switch (key) {
            case 96 -> 0x1c; // Enter of the keypad
            case 97 -> 0x1d; // right Ctrl
            case 98 -> 0x35; // slash of the keypad
            case 99 -> 0x37; // Print Screen
            case 100 -> 0x38; // right Alt
            case 102, 103, 104 -> key - 102 + 0x47; // Home, Up, Page Up
            case 105 -> 0x4b; // Left
            case 106 -> 0x4d; // Right
            case 107, 108, 109, 110, 111 ->
                    key - 107 + 0x4f; // End, Down, Page Down, Insert, Delete
            case 125, 126, 127 -> key - 125 + 0x5b; // both Meta keys, Menu
            default -> 0;
        };
    }

    /** Returns the bytes of a press or release, in set 1 or 2; none for a key that it lacks. */
    static List<Integer> of(int key, boolean down, boolean set1) {
        boolean plain = key <= LAST_PLAIN;
        int code = plain ? key : extended(key);
        List<Integer> bytes = new ArrayList<>();
        if (code <= 0 || SET_2[code] == 0) {
            return bytes;
        }
        if (!plain) {
            bytes.add(EXTENDED);
        }
        if (!set1 && !down) {
            bytes.add(0xf0);
        }
        bytes.add(set1 ? code | (down ? 0 : 0x80) : SET_2[code] & 0xff);
        return bytes;
    }
}
