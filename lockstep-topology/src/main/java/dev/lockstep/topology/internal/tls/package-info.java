/** Loads certificates and private keys from PEM files and key stores, and reloads them when the files change. */
@NullMarked
package dev.lockstep.topology.internal.tls;

import org.jspecify.annotations.NullMarked;
