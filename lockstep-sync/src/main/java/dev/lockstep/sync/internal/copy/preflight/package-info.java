/**
 * Checks both sides before a copy begins, and changes nothing on them.
 *
 * <p>A check returns <em>findings</em>, each with a message and advice for the user. A finding is OK, a warning, <em>unchecked</em> (a
 * warning that the check could not decide), or a failure, which prevents the copy. A cut-over <em>closes</em> its source, which rejects
 * writes from then on.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.preflight;

import org.jspecify.annotations.NullMarked;
