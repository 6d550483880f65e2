/**
 * Runs Spring Data Redis over Lockstep. An application configured by {@code spring.data.redis.*} only needs to add this dependency.
 *
 * <p>{@code LockstepAutoConfiguration} registers {@code FactoryReplacer}, which replaces each Lettuce factory with a
 * {@code LockstepConnectionFactory}. {@code LockstepProperties} has the settings, and {@code RequestSession} gives a user read-your-writes
 * across requests. Support for {@code @Cacheable} is in {@link dev.lockstep.spring.cache}.
 */
@NullMarked
package dev.lockstep.spring;

import org.jspecify.annotations.NullMarked;
