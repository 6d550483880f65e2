package dev.lockstep.sync;

import java.time.Duration;

/**
 * The result of a cut-over. Immutable.
 *
 * @param done whether the target holds everything, and is no longer a copy; if not, it is still a copy, and the source accepts
 *     writes again
 * @param paused how long the source's writes had been paused by then
 * @param held how much longer they stay paused; zero if the cut-over is not done
 */
public record CutOver(boolean done, Duration paused, Duration held) {}
