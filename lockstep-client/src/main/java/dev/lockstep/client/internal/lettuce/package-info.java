/**
 * The classes that extend Lettuce's. They make no decisions.
 *
 * <p>{@link dev.lockstep.client.internal.lettuce.Facade} gives Lettuce's typed API over any {@link dev.lockstep.client.internal.lettuce.Dispatcher}.
 * {@link dev.lockstep.client.internal.lettuce.NodeClient} opens plain connections that never reconnect, buffer or replay by themselves.
 */
@NullMarked
package dev.lockstep.client.internal.lettuce;

import org.jspecify.annotations.NullMarked;
