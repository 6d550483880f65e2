/** The comparison of two deployments, which are its <em>sides</em>. It names neither the live copy nor backups. */
package dev.lockstep.sync.internal.verify;
