package dev.lockstep.sync.internal.source;

import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Decides when a silent server counts as dead. */
final class Heartbeat {

    private static final int DOUBTFUL_BEATS = 2;

    private final SourceSettings settings;
    private final BooleanSupplier answersOthers;
    private boolean heard;
    private int silentBeats;

    /** @param answersOthers whether the server answers other connections; must not block */
    Heartbeat(SourceSettings settings, BooleanSupplier answersOthers) {
        this.settings = settings;
        this.answersOthers = answersOthers;
    }

    /** The server has sent something. */
    void heard() {
        heard = true;
    }

    /**
     * Call it once for each {@link SourceSettings#acknowledge}. Returns the length of the silence as text if the server counts as
     * dead, else null.
     */
    @Nullable
    String beat() {
        silentBeats = heard ? 0 : silentBeats + 1;
        heard = false;
        long silent = settings.acknowledge().multipliedBy(silentBeats).toMillis();
        if (silent >= settings.silence().toMillis()) {
            return settings.silence().toMillis() + " ms";
        }
        // A frozen server closes no connection. A healthy one may be silent for repl-ping-replica-period, 10 s.
        return silentBeats >= DOUBTFUL_BEATS && !answersOthers.getAsBoolean()
                ? silent + " ms, and answers nobody else"
                : null;
    }
}
