/**
 * Creates and connects the components of each cache, and closes their threads. Not API.
 */
@NullMarked
package dev.lockstep.readthrough.internal.assembly;

import org.jspecify.annotations.NullMarked;
