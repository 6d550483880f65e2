/** What the features share: startup failures, the binding of properties, and waits. */
@NullMarked
package dev.lockstep.spring.internal.support;

import org.jspecify.annotations.NullMarked;
