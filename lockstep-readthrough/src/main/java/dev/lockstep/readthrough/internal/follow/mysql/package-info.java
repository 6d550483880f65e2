/** Reads the binlog of MySQL and MariaDB, and checks the server's set-up for that. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.mysql;

import org.jspecify.annotations.NullMarked;
