/** The HTTP client, JSON mapping, atomic file replacement and thread factories. */
@NullMarked
package dev.lockstep.watch.internal.io;

import org.jspecify.annotations.NullMarked;
