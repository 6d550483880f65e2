/** What ordinary caches and database caches share: names and patterns, annotated methods, expiries, and the interfaces between the two. */
@NullMarked
package dev.lockstep.spring.internal.cache.common;

import org.jspecify.annotations.NullMarked;
