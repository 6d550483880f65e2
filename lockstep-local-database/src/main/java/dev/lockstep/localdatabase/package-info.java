/** Real database servers on 127.0.0.1 for tests and drills, with faults. They need Linux. */
@NullMarked
package dev.lockstep.localdatabase;

import org.jspecify.annotations.NullMarked;
