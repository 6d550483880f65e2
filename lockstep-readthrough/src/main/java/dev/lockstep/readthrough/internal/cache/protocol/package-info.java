/**
 * The consistency protocol, without I/O: the state machines of a read and a write, and the decision which entries survive a Redis failover.
 * {@code ProtocolIT} model-checks them.
 */
@NullMarked
package dev.lockstep.readthrough.internal.cache.protocol;

import org.jspecify.annotations.NullMarked;
