/**
 * Spring Cache on Redis. This package finds the Redis cache managers, and <em>extends</em> them: it replaces each of their caches by one of
 * Lockstep's.
 *
 * <ul>
 *   <li>An <em>ordinary cache</em> stores the same bytes as Spring's, and survives outages of Redis. It may have a <em>near cache</em>,
 *       which keeps values in the JVM. See {@code ordinary}.
 *   <li>A <em>database cache</em> is kept consistent with a database. See the feature {@code database}.
 * </ul>
 *
 * <p>A <em>limitation</em> tells the user that a property has no effect on a cache; a <em>caveat</em>, that it may do less than expected.
 */
@NullMarked
package dev.lockstep.spring.internal.cache;

import org.jspecify.annotations.NullMarked;
