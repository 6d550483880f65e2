/**
 * Spring Data Redis over Lockstep: an application with {@code spring.data.redis.*} gets its promises by one dependency.
 *
 * <p>{@code LockstepAutoConfiguration} registers {@code FactoryReplacer}, which replaces each Lettuce factory with a
 * {@code LockstepConnectionFactory}. {@code LockstepProperties} has the settings, and {@code RequestSession} carries a
 * user's session. A {@code @Cacheable} call begins in {@link dev.lockstep.spring.cache}.
 */
@NullMarked
package dev.lockstep.spring;

import org.jspecify.annotations.NullMarked;
