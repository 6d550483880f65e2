/**
 * Encodes keys and values for Redis. Other releases read the same bytes, so the formats must stay compatible. Not API.
 */
@NullMarked
package dev.lockstep.readthrough.internal.format;

import org.jspecify.annotations.NullMarked;
