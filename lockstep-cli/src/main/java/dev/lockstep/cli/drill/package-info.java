/** The commands that start their own servers: {@code drill} and {@code up}. */
@NullMarked
package dev.lockstep.cli.drill;

import org.jspecify.annotations.NullMarked;
