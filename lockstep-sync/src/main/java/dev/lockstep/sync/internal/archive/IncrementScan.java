package dev.lockstep.sync.internal.archive;

import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/** Finds the place in an increment that an offset of the source stands for. */
final class IncrementScan {
    /* A unit is a command or a transaction, with any SELECT before it. It advances the offset by its length. Where the file differs
     * from the stream, because something was left out or rewritten, a line before the unit gives the offset of the unit's end. Lines
     * that begin with '#' have no length. */

    static final String OFFSET = "#OFFSET:";

    private static final int LONGEST_LINE = 1024;

    private final RunFile file;
    private final InputStream in;
    private long at;

    private IncrementScan(RunFile file, InputStream in) {
        this.file = file;
        this.in = in;
    }

    /**
     * How many bytes hold the units that end at this offset or before it.
     *
     * @param written how many bytes of the file count
     */
    static long bytesUpTo(RunFile file, long written, long offset) throws IOException {
        try (InputStream in = PrivateFiles.read(file.plain())) {
            return new IncrementScan(file, in).find(written, offset);
        }
    }

    private long find(long written, long wanted) throws IOException {
        long found = 0;
        long offset = file.start();
        long told = -1;
        boolean transaction = false;
        while (at < written) {
            long from = at;
            try {
                String line = line();
                if (line.startsWith("#")) {
                    told = line.startsWith(OFFSET) ? Long.parseLong(line.substring(OFFSET.length())) : told;
                    continue;
                }
                String name = command(number(line, '*'));
                offset += at - from;
                transaction = name.equalsIgnoreCase("MULTI") || (transaction && !name.equalsIgnoreCase("EXEC"));
                if (transaction || name.equalsIgnoreCase("SELECT")) {
                    continue;
                }
            } catch (NumberFormatException | EOFException e) {
                throw new OperatorNeededException(
                        file.onDisk() + " is damaged after byte " + from
                                + "; expected a whole command there. Take the file from another copy of the backup, or"
                                + " choose an earlier time",
                        e);
            }
            offset = told >= 0 ? told : offset;
            told = -1;
            if (offset > wanted) {
                break;
            }
            found = at;
        }
        return found;
    }

    /** Skips the words of a command, and returns the first if it is short. */
    private String command(long words) throws IOException {
        String name = "";
        for (long i = 0; i < words; i++) {
            long length = number(line(), '$');
            if (i == 0 && length <= "SELECT".length()) {
                name = new String(in.readNBytes((int) length), StandardCharsets.ISO_8859_1);
            } else {
                in.skipNBytes(length);
            }
            at += length;
            if (!line().isEmpty()) {
                throw new NumberFormatException("a word is longer than announced");
            }
        }
        return name;
    }

    private static long number(String line, char sign) {
        if (line.length() < 2 || line.charAt(0) != sign || !line.chars().skip(1).allMatch(Character::isDigit)) {
            throw new NumberFormatException("no length"); // the line may be part of a secret
        }
        return Long.parseLong(line.substring(1));
    }

    private String line() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0 || line.length() > LONGEST_LINE) {
                throw new EOFException("a line has no end");
            }
            at++;
            if (next != '\r') {
                line.append((char) next);
            }
        }
        at++;
        return line.toString();
    }
}
