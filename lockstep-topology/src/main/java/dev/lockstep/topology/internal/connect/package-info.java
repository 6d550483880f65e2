/** Opens connections with Lettuce: DNS lookups, handshake timeouts, reconnects, and the classification of connection failures. */
@NullMarked
package dev.lockstep.topology.internal.connect;

import org.jspecify.annotations.NullMarked;
