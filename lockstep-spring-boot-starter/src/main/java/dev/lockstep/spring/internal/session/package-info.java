/**
 * Read-your-writes across HTTP requests, carried by a cookie or a header.
 *
 * <p>The <em>token</em> in it has one <em>part</em> per Redis deployment: the replication positions that the user has seen there. A
 * <em>primary-only</em> part has no positions, and sends that deployment's reads to the primaries.
 */
@NullMarked
package dev.lockstep.spring.internal.session;

import org.jspecify.annotations.NullMarked;
