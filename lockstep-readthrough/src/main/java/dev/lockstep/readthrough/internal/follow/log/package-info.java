/** Reads which rows have changed from the log of PostgreSQL, MySQL or MariaDB. It knows nothing of Redis. No API: it may change at any time. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.log;

import org.jspecify.annotations.NullMarked;
