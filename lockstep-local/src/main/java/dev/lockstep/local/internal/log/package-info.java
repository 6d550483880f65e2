/** What the tests of Lockstep's own modules share to read a log. It is no API, and needs Logback. */
@NullMarked
package dev.lockstep.local.internal.log;

import org.jspecify.annotations.NullMarked;
