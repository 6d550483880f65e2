package dev.lockstep.spring.internal;

/** Sees the key commands of a factory's blocking connections, on the caller's thread. */
public interface KeyCommandListener {

    /** After a command that removes or expires these keys, also after one that failed. */
    void onDelete(byte[][] keys);

    /** After a successful EXISTS. */
    void onExists(byte[][] keys);

    /** After a successful KEYS or SCAN. */
    void onSearch(byte[] pattern);
}
