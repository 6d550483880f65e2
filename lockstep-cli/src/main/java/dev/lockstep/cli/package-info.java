/**
 * The {@code lockstep} command: reads options, calls one entry point of another module, prints what it returned.
 *
 * <p>Start at {@link dev.lockstep.cli.Main}. Each command has one class. {@code Output} prints for them, {@code ExitCode} lists how
 * they end, and {@code Failures} words their errors. Only this package knows picocli, and it makes no decisions about a deployment.
 */
@NullMarked
package dev.lockstep.cli;

import org.jspecify.annotations.NullMarked;
