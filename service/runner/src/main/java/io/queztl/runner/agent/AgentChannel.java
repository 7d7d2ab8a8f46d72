package io.queztl.runner.agent;

/** The sending side of the port to the guest's agent, and the kinds of frames that it carries. */
interface AgentChannel {
    int START = 2;
    int INPUT = 3;
    int END_OF_INPUT = 4;
    int SIGNAL = 5;
    int RESIZE = 6;
    int ROOM = 7;
    int READER_GONE = 8;
    int FAREWELL = 9;

    /** The longest frame to the guest, without its header. */
    int MAX_FRAME = 256 << 10;

    /**
     * Sends a whole frame for a program; blocks until the guest has room.
     *
     * @return false if the agent has disconnected meanwhile
     */
    boolean send(int id, int kind, byte[] bytes, int start, int length) throws InterruptedException;

    /** Sends a frame whose payload is 32-bit numbers. */
    boolean send(int id, int kind, int... numbers) throws InterruptedException;

    /** Stops delivering a program's frames. */
    void remove(int id);
}
