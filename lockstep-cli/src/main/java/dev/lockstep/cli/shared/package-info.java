/**
 * The options and the output that commands of several groups use.
 *
 * <p>{@code Output} prints for the commands, {@code ExitCode} lists how they end, and {@code FailureHandler} words their errors.
 */
@NullMarked
package dev.lockstep.cli.shared;

import org.jspecify.annotations.NullMarked;
