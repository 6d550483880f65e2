package dev.lockstep.sync;

import dev.lockstep.sync.verify.VerifyResult;

/**
 * The result of a cut-over (the final switch from source to target) that was requested with a {@link CutOverOrder}. Immutable.
 *
 * @param source the URI of the copy's source, without secrets
 * @param cutOver whether the application may switch, and how long the source's writes are paused
 * @param verification the result of comparing source and target
 */
public record OrderedCutOver(String source, CutOver cutOver, VerifyResult verification) {}
