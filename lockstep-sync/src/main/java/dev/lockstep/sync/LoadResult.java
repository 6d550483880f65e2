package dev.lockstep.sync;

import java.nio.file.Path;
import java.util.List;

/**
 * What a {@link Load} has read and done.
 *
 * @param files the file or the manifest of each server
 * @param bytes of the files, unpacked
 * @param keys in the snapshots, selected or not
 * @param commands in the append-only files
 * @param expired how many keys were dropped because their time had come
 * @param targetKeys how many keys the target has afterwards
 * @param damage where each damaged file was cut off; empty unless {@link Load#salvage} was set
 */
public record LoadResult(
        List<Path> files,
        long bytes,
        long keys,
        long commands,
        long expired,
        long targetKeys,
        List<String> damage,
        List<String> warnings) {

    public LoadResult {
        files = List.copyOf(files);
        damage = List.copyOf(damage);
        warnings = List.copyOf(warnings);
    }
}
