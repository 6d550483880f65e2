/**
 * What the client knows of Redis' commands and redirects. A new command goes into {@code CommandTraits}, and into {@code KeySpec}
 * unless its first argument is its only key. Knows nothing of calls.
 */
@NullMarked
package dev.lockstep.client.internal.command;

import org.jspecify.annotations.NullMarked;
