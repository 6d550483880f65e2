package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.TypedSize;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.KeptKey;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.SyncProgress.Phase;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;
import org.slf4j.event.Level;

/** Prints the progress and the warnings of a load on stderr, and collects what its result lacks. */
final class LoadProgress implements LoadListener {
    private final Output output;
    private final long interval;
    private long shownAt = System.nanoTime();
    private Consumer<KeptKey> onKept = key -> {};
    private long keptKeys;
    private boolean memoryUnknown;

    LoadProgress(Output output, Duration interval) {
        this.output = output;
        this.interval = interval.toNanos();
    }

    @Override
    public void progress(Phase phase, long bytes, long total) {
        if (bytes > 0 && System.nanoTime() - shownAt >= interval) {
            shownAt = System.nanoTime();
            String done = switch (phase) {
                case READ -> "Read ";
                case CHECK -> "Checked ";
                case LOAD -> "Loaded ";
            };
            output.event(Level.INFO, done + TypedSize.text(bytes) + (total == 0 ? "" : " of " + TypedSize.text(total)));
        }
    }

    @Override
    public void warning(String text) {
        output.event(Level.WARN, text);
    }

    @Override
    public void kept(KeptKey key) {
        keptKeys++;
        onKept.accept(key);
    }

    @Override
    public void memoryUnknown() {
        memoryUnknown = true;
    }

    void onKept(Consumer<KeptKey> consumer) {
        onKept = consumer;
    }

    long keptKeys() {
        return keptKeys;
    }

    boolean isMemoryUnknown() {
        return memoryUnknown;
    }

    void warnIfStale(Path backup) {
        BackupState.staleReason(backup).ifPresent(reason -> warning("The backup is stale: " + reason));
    }
}
