package dev.lockstep.sync;

import java.nio.file.Path;
import java.util.List;

/**
 * The result of a {@link Load}.
 *
 * @param files the data file or AOF manifest of each server
 * @param bytes the uncompressed size of the files
 * @param keys the number of keys in the snapshots, selected or not
 * @param commands the number of commands in the append-only files
 * @param expired the number of keys dropped because they had expired
 * @param targetKeys the number of keys in the target afterwards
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
