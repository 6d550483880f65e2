/** Backups, and the loading of files. It names neither the live copy nor the comparison. */
package dev.lockstep.sync.internal.backup;
