/** Small classes that several modules of Lockstep share. They are no API, and any release may change them. */
@NullMarked
package dev.lockstep.topology.internal;

import org.jspecify.annotations.NullMarked;
