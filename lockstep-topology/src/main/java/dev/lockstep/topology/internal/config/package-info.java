/** Parses and prints a deployment's URI, supplies its credentials, and converts its settings to those of Lettuce. */
@NullMarked
package dev.lockstep.topology.internal.config;

import org.jspecify.annotations.NullMarked;
