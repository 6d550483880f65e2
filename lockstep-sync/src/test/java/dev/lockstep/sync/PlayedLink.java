package dev.lockstep.sync;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.lockstep.local.LocalServer;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Plays what another release sends to a replica, in the link of a real server. Each command takes the place of a PUBLISH that is as
 * long, so that the server's offsets stay true and it can continue the stream. Each byte is a character here.
 */
final class PlayedLink {

    private static final String DISKLESS = "$EOF:";
    private static final int MARK = 40;
    private static final int SHORTEST = resp("PUBLISH", "0", "").length();

    /** Empty if the server's own snapshot stays. */
    private final String snapshot;

    private final List<String> pieces = new ArrayList<>();

    private PlayedLink(String snapshot, List<String> commands) {
        this.snapshot = snapshot;
        for (String command : commands) {
            int last = pieces.size() - 1;
            if (last >= 0 && (command.length() < SHORTEST || pieces.get(last).length() < SHORTEST)) {
                pieces.set(last, pieces.get(last) + command);
            } else {
                pieces.add(command);
            }
        }
    }

    static PlayedLink made(List<String> lines) {
        return new PlayedLink(
                "", lines.stream().map(line -> resp(line.split(" ", -1))).toList());
    }

    /** A recorded link, for a server that sends its snapshots diskless. The times of its commands move from 2026 to 2100. */
    static PlayedLink recorded(String resource) throws IOException {
        try (InputStream in = Objects.requireNonNull(PlayedLink.class.getResourceAsStream(resource))) {
            String link = new String(in.readAllBytes(), ISO_8859_1);
            int end = endOfSnapshot(link);
            String commands = link.substring(end).replace("$13\r\n17975", "$13\r\n41024");
            return new PlayedLink(
                    link.substring(link.indexOf(DISKLESS), end), List.of(commands.split("(?=\\*\\d+\r\n)", -1)));
        }
    }

    /** The place behind its second mark; -1 if that has not come. */
    private static int endOfSnapshot(String link) {
        int mark = link.indexOf(DISKLESS) + DISKLESS.length();
        if (mark < DISKLESS.length() || link.length() < mark + MARK) {
            return -1;
        }
        int second = link.indexOf(link.substring(mark, mark + MARK), mark + MARK);
        return second < 0 ? -1 : second + MARK;
    }

    private static String resp(String... words) {
        StringBuilder text = new StringBuilder("*" + words.length + "\r\n");
        for (String word : words) {
            text.append('$').append(word.length()).append("\r\n").append(word).append("\r\n");
        }
        return text.toString();
    }

    private String[] carrier(int number) {
        int length = pieces.get(number).length();
        String name = Character.toString('a' + number);
        for (String channel : List.of(name, name + "-")) {
            for (int pad = 0; pad < length; pad++) {
                String[] words = {"PUBLISH", channel, "x".repeat(pad)};
                if (resp(words).length() == length) {
                    return words;
                }
            }
        }
        throw new IllegalArgumentException(pieces.get(number) + " is shorter than any PUBLISH");
    }

    /** For what the server sends on one connection. */
    Between.Change change() {
        Between.Change all = snapshot.isEmpty() ? Between.AS_IT_IS : this::withSnapshot;
        for (int i = 0; i < pieces.size(); i++) {
            all = Between.both(all, Between.exchange(resp(carrier(i)), pieces.get(i)));
        }
        return all;
    }

    private String withSnapshot(StringBuilder arrived) {
        String held = arrived.toString();
        if (!held.contains("+FULLRESYNC")) {
            return Between.AS_IT_IS.take(arrived);
        }
        int end = endOfSnapshot(held);
        if (end < 0) {
            return "";
        }
        arrived.setLength(0);
        return held.substring(0, held.indexOf(DISKLESS)) + snapshot + held.substring(end);
    }

    void sendCommands(LocalServer source) {
        for (int i = 0; i < pieces.size(); i++) {
            source.command(carrier(i));
        }
    }
}
