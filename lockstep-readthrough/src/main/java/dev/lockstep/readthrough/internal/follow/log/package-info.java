/** What the readers of both kinds of change log share: their interface, their buffer, and the report of a wrong set-up. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.log;

import org.jspecify.annotations.NullMarked;
