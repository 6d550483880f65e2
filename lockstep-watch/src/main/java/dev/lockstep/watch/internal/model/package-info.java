/** The immutable state that watch publishes. Most of these records are serialized, so their component names are the names in the JSON. */
@NullMarked
package dev.lockstep.watch.internal.model;

import org.jspecify.annotations.NullMarked;
