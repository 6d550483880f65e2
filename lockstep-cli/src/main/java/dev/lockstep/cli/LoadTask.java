package dev.lockstep.cli;

import dev.lockstep.sync.Load;
import dev.lockstep.sync.LoadListener;
import dev.lockstep.sync.LoadResult;
import dev.lockstep.sync.SyncProgress.Phase;
import dev.lockstep.topology.Deployment;
import java.time.Duration;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/** Runs a load of files, and prints its progress and warnings on stderr and its result on stdout. */
final class LoadTask implements LoadListener {
    private final Output output;
    private final boolean json;
    private final long interval;
    private long shownAt = System.nanoTime();

    LoadTask(Output output, boolean json, Duration interval) {
        this.output = output;
        this.json = json;
        this.interval = interval.toNanos();
    }

    /** Returns the exit code. */
    int run(Load load, Deployment target, boolean dryRun) throws Exception {
        return StopSignal.stops(ExitCode.INTERRUPTED, () -> {
            LoadResult result =
                    dryRun ? load.listener(this).check() : load.listener(this).run();
            LoadFacts facts = LoadFacts.of(result, target, dryRun);
            if (json) {
                output.json(facts);
            } else {
                facts.print(output);
            }
            return result.damage().isEmpty() ? ExitCode.OK : ExitCode.FINDINGS;
        });
    }

    @Override
    public void progress(Phase phase, long bytes, long of) {
        if (System.nanoTime() - shownAt >= interval) {
            shownAt = System.nanoTime();
            String done = switch (phase) {
                case READ -> "Read ";
                case CHECK -> "Checked ";
                case LOAD -> "Loaded ";
            };
            tell(Level.INFO, done + Sizes.text(bytes) + (of == 0 ? "" : " of " + Sizes.text(of)));
        }
    }

    @Override
    public void warning(String text) {
        tell(Level.WARN, text);
    }

    private void tell(Level level, String text) {
        if (Logging.isService()) {
            LoggerFactory.getLogger(LoadTask.class).atLevel(level).log("{}", text);
        } else {
            output.progress((level == Level.WARN ? "warning: " : "") + text);
        }
    }
}
