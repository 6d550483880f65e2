package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.BackupListener;
import dev.lockstep.sync.internal.server.PsyncName;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What the user has chosen for a backup. The setters of {@code Backup} explain each option. Only {@link #with} changes one, before the
 * object is shared.
 */
public final class BackupOptions implements Cloneable {

    public Duration every = Duration.ofHours(24);
    public Duration uploadLag = Duration.ofHours(1);
    public @Nullable Duration keep;
    public boolean deletes = true;
    public @Nullable Duration momentEvery;
    public boolean packs;
    public boolean ignoresSourceMemory;
    public List<String> after = List.of();
    public PsyncName psync = PsyncName.USUAL;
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
