/** Reads PostgreSQL's WAL by logical replication, and checks the server's set-up for that. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.postgres;

import org.jspecify.annotations.NullMarked;
