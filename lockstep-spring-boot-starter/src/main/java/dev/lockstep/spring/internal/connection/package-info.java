/** Spring Data connections whose commands go through Lockstep: blocking, reactive, transactions and Pub/Sub. */
@NullMarked
package dev.lockstep.spring.internal.connection;

import org.jspecify.annotations.NullMarked;
