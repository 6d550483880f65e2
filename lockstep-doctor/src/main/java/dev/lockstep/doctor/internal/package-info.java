/** What the doctor shares with {@code watch}. It is no API, and any release may change it. */
@NullMarked
package dev.lockstep.doctor.internal;

import org.jspecify.annotations.NullMarked;
