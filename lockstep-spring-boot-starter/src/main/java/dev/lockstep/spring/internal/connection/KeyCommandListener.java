package dev.lockstep.spring.internal.connection;

/** Sees the key commands of a factory's blocking connections, on the caller's thread. */
public interface KeyCommandListener {

    /** After a command that removes these keys, also after one that failed. */
    void onDelete(byte[][] keys);

    /** After EXISTS or a change of the expiry, which may be meant as a deletion. */
    void onAccess(byte[][] keys);

    /** After a successful KEYS or SCAN. */
    void onSearch(byte[] pattern);
}
