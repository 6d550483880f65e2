/**
 * The {@code lockstep} command: reads options, calls one entry point of another module, prints what it returned.
 *
 * <p>Start at {@link dev.lockstep.cli.Main}. Each command has one class, in the package of its group: {@code data}, {@code operate} or
 * {@code drill}. What the groups have in common is in {@code shared}. This module makes no decisions about a deployment.
 */
@NullMarked
package dev.lockstep.cli;

import org.jspecify.annotations.NullMarked;
