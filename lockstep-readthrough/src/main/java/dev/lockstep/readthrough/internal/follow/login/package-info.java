/** The URL, credentials and TLS settings of the connections that no pool provides. */
@NullMarked
package dev.lockstep.readthrough.internal.follow.login;

import org.jspecify.annotations.NullMarked;
