package io.queztl.devices.screen.rfb;

/** The numbers of RFC 6143, and of the extensions that viewers commonly use. All is big-endian. */
final class RfbLayout {
    // Security types (7.1.2)
    static final int NO_SECURITY = 1;
    static final int PASSWORD = 2;

    // Messages of the client (7.5)
    static final int SET_PIXEL_FORMAT = 0;
    static final int SET_ENCODINGS = 2;
    static final int UPDATE_REQUEST = 3;
    static final int KEY = 4;
    static final int POINTER = 5;
    static final int CUT_TEXT = 6;

    /** Padding [1], width [2], height [2], screens [1], padding [1], and the screens. */
    static final int SET_DESKTOP_SIZE = 251;

    /** Subtype 0 [1], down [2], keysym [4], scan code [4]. */
    static final int EXTENDED_KEY = 255;

    // Messages of the server (7.6)
    static final int UPDATE = 0;
    static final int COLOUR_MAP = 1;

    // Encodings (7.7)
    static final int RAW = 0;
    static final int ZRLE = 16;

    // Pseudo-encodings (7.8)
    static final int DESKTOP_SIZE = -223;
    static final int CURSOR = -239;

    /** An empty rectangle of it allows {@link #EXTENDED_KEY}. */
    static final int SCAN_CODES = -258;

    /**
     * Allows {@link #SET_DESKTOP_SIZE}. Its rectangle has the cause in x and the result in y, and
     * then the number of screens [1], padding [3], and the screens.
     */
    static final int EXTENDED_DESKTOP_SIZE = -308;

    static final int CAUSED_BY_SERVER = 0;
    static final int CAUSED_BY_CLIENT = 1;

    /** The result of a request that the guest may or may not follow later. */
    static final int FORWARDED = 4;

    /** A screen: id [4], x [2], y [2], width [2], height [2], flags [4]. */
    static final int SCREEN_BYTES = 16;

    private RfbLayout() {}
}
