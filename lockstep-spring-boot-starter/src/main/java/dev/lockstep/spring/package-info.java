/**
 * Runs Spring Data Redis over Lockstep. An application configured by {@code spring.data.redis.*} only needs to add this dependency.
 *
 * <p>This package is the API. The features are below {@code internal}: {@code connection}, {@code session}, {@code cache} and {@code
 * database}, with {@code support} for what they share.
 */
@NullMarked
package dev.lockstep.spring;

import org.jspecify.annotations.NullMarked;
