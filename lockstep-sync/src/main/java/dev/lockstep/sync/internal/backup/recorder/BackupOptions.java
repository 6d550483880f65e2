package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.sync.BackupListener;
import dev.lockstep.sync.internal.transfer.server.PsyncName;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The options of a backup. Effectively immutable: only {@link #with} modifies an instance, before it is shared. */
public final class BackupOptions implements Cloneable {

    public Duration snapshotInterval = Duration.ofHours(24);
    public Duration maxUploadLag = Duration.ofHours(1);
    /** Null to keep the retention period that the folder has stored. */
    public @Nullable Duration retention;

    public boolean deletesExpired = true;
    /** How often to pause writes for a restore point that is consistent across shards; null for never. */
    public @Nullable Duration exactMomentInterval;

    public boolean compresses;
    public boolean ignoresSourceMemory;
    /** The program and arguments to run for each closed file; empty for none. */
    public List<String> uploadCommand = List.of();

    public PsyncName psyncName = PsyncName.DEFAULT;
    public BackupListener listener = BackupListener.NONE;

    /** A changed copy of these options. */
    public BackupOptions with(Consumer<BackupOptions> change) {
        try {
            BackupOptions next = (BackupOptions) clone();
            change.accept(next);
            return next;
        } catch (CloneNotSupportedException e) {
            throw new AssertionError(e);
        }
    }
}
