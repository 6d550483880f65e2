package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.Output;
import dev.lockstep.cli.shared.SizeConverter;
import dev.lockstep.sync.BackupState;
import dev.lockstep.sync.KeptKey;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.SyncProgress.Phase;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;
import org.slf4j.event.Level;

/**
 * Prints the progress and warnings of a file load on stderr. Also counts the kept keys (skipped because the target has them), and records
 * whether the target's memory could be checked.
 */
final class LoadProgress implements LoadListener {
    private final Output output;
    private final long intervalNanos;
    private long printedAtNanos = System.nanoTime();
    private Consumer<KeptKey> onKept = _ -> {};
    private long keptKeys;
    private boolean memoryUnknown;

    LoadProgress(Output output, Duration interval) {
        this.output = output;
        this.intervalNanos = interval.toNanos();
    }

    @Override
    public void progress(Phase phase, long bytes, long totalBytes) {
        if (bytes > 0 && System.nanoTime() - printedAtNanos >= intervalNanos) {
            printedAtNanos = System.nanoTime();
            String verb = switch (phase) {
                case READ -> "Read ";
                case CHECK -> "Checked ";
                case LOAD -> "Loaded ";
            };
            output.event(
                    Level.INFO,
                    verb
                            + SizeConverter.format(bytes)
                            + (totalBytes == 0 ? "" : " of " + SizeConverter.format(totalBytes)));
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
