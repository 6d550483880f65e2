/** Finds and reads the files in which servers keep their data: snapshots, append-only files and their manifests. */
@NullMarked
package dev.lockstep.format.internal.file;

import org.jspecify.annotations.NullMarked;
