package dev.lockstep.local;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.net.ProtocolException;
import java.util.ArrayList;
import java.util.List;

/**
 * One whole value of RESP2 or RESP3, or an inline command, as it is on the wire.
 *
 * @param wire one character for each byte
 */
record Frame(String wire) {
    static Frame bulk(String text) {
        return new Frame("$" + text.length() + "\r\n" + text + "\r\n");
    }

    static Frame error(String text) {
        return new Frame("-" + text + "\r\n");
    }

    static Frame array(List<Frame> elements) {
        StringBuilder wire = new StringBuilder("*").append(elements.size()).append("\r\n");
        elements.forEach(element -> wire.append(element.wire));
        return new Frame(wire.toString());
    }

    static Frame command(String... args) {
        return array(List.of(args).stream().map(Frame::bulk).toList());
    }

    char type() {
        return wire.charAt(0);
    }

    boolean isError() {
        return type() == '-' || type() == '!';
    }

    byte[] bytes() {
        return wire.getBytes(ISO_8859_1);
    }

    /** The content of a string or a number; empty for a null. */
    String text() {
        int bodyStart = wire.indexOf('\n') + 1;
        // '$' is a bulk string, '!' a bulk error, and '=' a verbatim string with a format prefix. A null has no body.
        return switch (type()) {
            case '$', '!' -> bodyStart == wire.length() ? "" : wire.substring(bodyStart, wire.length() - 2);
            case '=' -> wire.substring(bodyStart + "txt:".length(), wire.length() - 2);
            default -> wire.substring(1, bodyStart - 2);
        };
    }

    /** A string of the same type with another content. */
    Frame withText(String text) {
        return type() == '=' ? new Frame("=" + bulk("txt:" + text).wire.substring(1)) : bulk(text);
    }

    /** The elements of an array or a push; none for any other type. */
    List<Frame> elements() throws ProtocolException {
        List<Frame> elements = new ArrayList<>();
        if (type() == '*' || type() == '>') {
            FrameReader reader = FrameReader.ofReplies();
            reader.add(wire.substring(wire.indexOf('\n') + 1));
            for (Frame element = reader.next(); element != null; element = reader.next()) {
                elements.add(element);
            }
        }
        return elements;
    }

    /** The name and arguments of a command. Quotes in an inline command are left as they are. */
    List<String> args() throws ProtocolException {
        if (type() != '*') {
            return wire.isBlank() ? List.of() : List.of(wire.strip().split("\\s+", -1));
        }
        return elements().stream().map(Frame::text).toList();
    }
}
