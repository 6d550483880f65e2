/**
 * Ends a copy whose source is gone, and hands its target to the application.
 *
 * <p>A <em>promotion</em> is such a cut-over without the source. Its first step is the <em>drain</em>: the copy stops receiving, and applies
 * its spool. Until the promotion, the target is a <em>standby</em>. A <em>refusal</em> is a sentence that tells the operator why the
 * target is not promoted; a step returns its refusals as a list, which is empty if it has passed.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.promotion;

import org.jspecify.annotations.NullMarked;
