/**
 * Redis keys as bytes: slots, hashing, display, glob patterns and name mapping. Independent of commands.
 *
 * <ul>
 *   <li>A <em>metadata key</em> is one in which a copy stores its own state in the target. It is never copied or compared.
 *   <li>A <em>staged name</em> is a temporary name under which a load builds a key before it renames it.
 * </ul>
 */
@NullMarked
package dev.lockstep.format.internal.key;

import org.jspecify.annotations.NullMarked;
