/** Spring Data connections whose commands go through Lockstep. */
@NullMarked
package dev.lockstep.spring.internal.connection;

import org.jspecify.annotations.NullMarked;
