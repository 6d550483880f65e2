package dev.lockstep.spring.internal;

/** Sees the key commands of a factory's blocking connections, on the caller's thread. */
public interface KeyCommandListener {

    /** After DEL or UNLINK, also after one that failed. */
    void onDelete(byte[][] keys);

    /** After KEYS or SCAN. */
    void onSearch(byte[] pattern);
}
