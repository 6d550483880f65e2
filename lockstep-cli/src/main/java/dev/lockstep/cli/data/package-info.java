/** The commands that copy, compare and keep data: {@code sync}, {@code verify}, {@code backup} and {@code restore}. */
@NullMarked
package dev.lockstep.cli.data;

import org.jspecify.annotations.NullMarked;
