/**
 * Ends a copy whose source is gone, and hands its target to the application.
 *
 * <p>A <em>promotion</em> is such a cut-over without the source. Its first step is the <em>drain</em>: the copy stops receiving, and applies
 * its spool.
 */
@NullMarked
package dev.lockstep.sync.internal.copy.promotion;

import org.jspecify.annotations.NullMarked;
