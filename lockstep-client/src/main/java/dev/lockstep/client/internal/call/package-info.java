/**
 * One command of the application, with its policy and its deadline. Knows nothing of shards or links. Begin at {@code Call}.
 */
@NullMarked
package dev.lockstep.client.internal.call;

import org.jspecify.annotations.NullMarked;
