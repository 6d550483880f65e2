package dev.lockstep.sync.internal.file;

import java.nio.file.Path;

/**
 * The place from which a server's files cannot be trusted.
 *
 * @param at how many unpacked bytes of the file are read before it
 * @param what was seen there
 * @param laterFiles how many files of the server follow, which make no sense without this one
 */
public record Damage(Path file, long at, String what, int laterFiles) {

    @Override
    public String toString() {
        return file + " cannot be read beyond byte " + at + ": " + what.replaceFirst("\\.$", "")
                + (laterFiles == 0
                        ? ""
                        : ". That cuts off " + laterFiles + " later file" + (laterFiles > 1 ? "s" : ""));
    }
}
