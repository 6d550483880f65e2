/** The interceptors around methods whose annotations name a database cache. */
@NullMarked
package dev.lockstep.spring.internal.database.aop;

import org.jspecify.annotations.NullMarked;
