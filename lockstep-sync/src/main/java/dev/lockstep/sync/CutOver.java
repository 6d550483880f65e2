package dev.lockstep.sync;

import java.time.Duration;

/**
 * The result of a cut-over, which ends a {@link Sync} so that the application can switch from the source to the target. Immutable.
 *
 * @param done whether the target has all data and no longer follows the source; if false, it still follows, and the source accepts writes
 *     again
 * @param paused how long the source's writes had been paused when the cut-over ended
 * @param held how much longer they stay paused; zero unless {@code done}
 */
public record CutOver(boolean done, Duration paused, Duration held) {}
