/** Creates and connects the components of each cache, and closes their threads. */
@NullMarked
package dev.lockstep.readthrough.internal.assembly;

import org.jspecify.annotations.NullMarked;
