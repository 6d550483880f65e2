/**
 * Spring Cache on Redis. This package finds the Redis cache managers, and <em>extends</em> them: it replaces each of their caches by one of
 * Lockstep's.
 *
 * <ul>
 *   <li>An <em>ordinary cache</em> stores the same bytes as Spring's, and survives outages of Redis. It may have a <em>near cache</em>,
 *       which keeps values in the JVM. See {@code ordinary}.
 *   <li>A <em>database cache</em> is kept consistent with a database. See the feature {@code database}.
 * </ul>
 */
@NullMarked
package dev.lockstep.spring.internal.cache;

import org.jspecify.annotations.NullMarked;
