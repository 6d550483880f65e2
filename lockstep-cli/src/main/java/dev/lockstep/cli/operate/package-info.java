/** The commands for a running deployment: {@code status}, {@code doctor}, {@code watch} and {@code switchover}. */
@NullMarked
package dev.lockstep.cli.operate;

import org.jspecify.annotations.NullMarked;
