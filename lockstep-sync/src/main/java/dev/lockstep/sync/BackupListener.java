package dev.lockstep.sync;

/** Receives the events of a {@link Backup}. Its threads call it, several at once, so it must return soon and must not throw. */
public interface BackupListener {

    /** Ignores all events. */
    BackupListener NONE = new BackupListener() {};

    /** A snapshot has arrived, an old one was deleted, or the backup has a sound moment again. */
    default void event(String text) {}

    /** The backup is held up, has a gap, or could not hand a file on. It goes on, and repeats a text once a minute at most. */
    default void warning(String text) {}
}
