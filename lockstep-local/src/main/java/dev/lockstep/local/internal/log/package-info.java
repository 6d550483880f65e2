/** Log capture for the tests of Lockstep's own modules. It is not public API, and needs Logback. */
@NullMarked
package dev.lockstep.local.internal.log;

import org.jspecify.annotations.NullMarked;
