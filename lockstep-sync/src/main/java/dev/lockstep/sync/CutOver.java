package dev.lockstep.sync;

import java.time.Duration;
import java.util.List;

/**
 * The result of a cut-over, which ends a {@link Sync} so that the application can switch from the source to the target. Immutable.
 *
 * @param done whether the target has all data and no longer follows the source; if false, it still follows, and the source accepts writes
 *     again
 * @param paused how long the source's writes had been paused when the cut-over ended
 * @param held how much longer they stay paused; zero unless {@code done}
 * @param sourceClosed whether the source rejects writes until it is {@linkplain CutOverOrder#reopenSource reopened}
 * @param openAfterRestart the addresses of the closed source's servers that a restart would reopen, because their configuration could not
 *     be saved
 */
public record CutOver(
        boolean done, Duration paused, Duration held, boolean sourceClosed, List<String> openAfterRestart) {

    public CutOver {
        openAfterRestart = List.copyOf(openAfterRestart);
    }
}
