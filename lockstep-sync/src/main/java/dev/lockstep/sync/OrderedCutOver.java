package dev.lockstep.sync;

import dev.lockstep.sync.verify.VerifyResult;

/**
 * The result of a cut-over that a {@link CutOverOrder} has asked for. Immutable.
 *
 * @param source the URI of the copy's source, without secrets
 * @param cutOver whether the application may switch, and how long the source's writes are paused
 * @param verification what the comparison found
 */
public record OrderedCutOver(String source, CutOver cutOver, VerifyResult verification) {}
