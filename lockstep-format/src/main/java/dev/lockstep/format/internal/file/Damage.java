package dev.lockstep.format.internal.file;

import java.nio.file.Path;

/**
 * The point from which a server's RDB or AOF files cannot be trusted.
 *
 * @param position the number of uncompressed bytes before the damage, or {@link #WHOLE_FILE}
 * @param description what was found there; for {@link #WHOLE_FILE}, a predicate that follows the file's name
 * @param laterFiles how many of the server's files follow, which are unusable without this one
 */
public record Damage(Path file, long position, String description, int laterFiles) {

    /** The position of damage that cannot be located, such as a checksum mismatch. */
    static final long WHOLE_FILE = -1;

    @Override
    public String toString() {
        return file
                + (position == WHOLE_FILE ? " " : " cannot be read beyond byte " + position + ": ")
                + description.replaceFirst("\\.$", "")
                + (laterFiles == 0
                        ? ""
                        : ". As a result, " + laterFiles + " later file" + (laterFiles > 1 ? "s" : "")
                                + " cannot be used");
    }
}
