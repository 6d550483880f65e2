/** Runs one comparison. {@link dev.lockstep.sync.internal.verify.run.VerifyRun} is the place to begin reading. */
@NullMarked
package dev.lockstep.sync.internal.verify.run;

import org.jspecify.annotations.NullMarked;
