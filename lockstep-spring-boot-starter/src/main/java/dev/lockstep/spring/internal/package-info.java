/** What the starter's packages share. No API: it may change in any release. */
@NullMarked
package dev.lockstep.spring.internal;

import org.jspecify.annotations.NullMarked;
