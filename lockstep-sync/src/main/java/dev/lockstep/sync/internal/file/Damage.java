package dev.lockstep.sync.internal.file;

import java.nio.file.Path;

/**
 * The point from which a server's RDB or AOF files cannot be trusted.
 *
 * @param position the number of uncompressed bytes before the damage
 * @param description what was found there
 * @param laterFiles how many of the server's files follow, which are unusable without this one
 */
public record Damage(Path file, long position, String description, int laterFiles) {

    @Override
    public String toString() {
        return file + " cannot be read beyond byte " + position + ": " + description.replaceFirst("\\.$", "")
                + (laterFiles == 0
                        ? ""
                        : ". As a result, " + laterFiles + " later file" + (laterFiles > 1 ? "s" : "")
                                + " cannot be used");
    }
}
