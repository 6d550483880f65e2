/**
 * The formats of Redis and Valkey as bytes, for {@code lockstep-sync}: keys, commands, snapshots and files. It opens no socket, and has no API.
 */
package dev.lockstep.format;
