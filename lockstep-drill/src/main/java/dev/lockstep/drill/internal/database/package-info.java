/**
 * The database drill tests database caches, in pods with reader and writer threads for each cache. Start reading at
 * {@code DatabaseScenario}.
 *
 * <ul>
 *   <li>The <em>gate</em> is a row in the database that all pods poll. A writer that cannot reach Redis to invalidate a value closes it, so
 *       that all pods bypass the cache.
 *   <li>Caches are identified by index. The index after the last cache stands for the <em>baseline</em> writers, which use no cache.
 * </ul>
 */
@NullMarked
package dev.lockstep.drill.internal.database;

import org.jspecify.annotations.NullMarked;
