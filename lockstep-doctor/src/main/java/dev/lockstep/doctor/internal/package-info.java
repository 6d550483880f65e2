/** What the doctor shares with {@code watch}.  */
@NullMarked
package dev.lockstep.doctor.internal;

import org.jspecify.annotations.NullMarked;
