package dev.lockstep.sync;

/** Receives the events of a {@link Backup}. The backup's threads call it concurrently, so it must return quickly and must not throw. */
public interface BackupListener {

    /** Ignores all events. */
    BackupListener NONE = new BackupListener() {};

    /** Reports normal progress: a snapshot has arrived, an old one was deleted, or the backup has a current restore point again. */
    default void event(String text) {}

    /**
     * Reports that the backup is stalled, has a gap, or could not upload a file. The backup continues, and repeats a warning at most once a
     * minute.
     */
    default void warning(String text) {}
}
