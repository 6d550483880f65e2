package dev.lockstep.local;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Builds the configuration file of one server. Each directive also has a display value for reports, which masks passwords and per-server
 * values.
 */
final class ServerConfig {
    /** @param displayValue the value in a report; null if the directive only restates the server's default */
    private record Directive(
            String name, String value, @Nullable String displayValue) {}

    private final List<Directive> directives = new ArrayList<>();

    ServerConfig add(String name, String value) {
        return addDisplayedAs(name, value, value);
    }

    /** A directive whose value differs from one server to another, such as the port. */
    ServerConfig addPerServer(String name, Object value) {
        return addDisplayedAs(name, value, "(per server)");
    }

    ServerConfig addDisplayedAs(String name, Object value, String displayValue) {
        directives.add(new Directive(name, value.toString(), displayValue));
        return this;
    }

    ServerConfig addSecret(String name, String value) {
        return addDisplayedAs(name, value, "***");
    }

    /** Adds a directive that restates the server's default, for the reader of the file. */
    ServerConfig addDefault(String name, String value) {
        directives.add(new Directive(name, value, null));
        return this;
    }

    /** Lines that replace every directive of the same name. */
    ServerConfig override(List<String> lines) {
        Set<String> names = Set.copyOf(lines.stream().map(ServerConfig::nameOf).toList());
        directives.removeIf(d -> names.contains(d.name()));
        lines.forEach(line -> {
            String value = line.substring(nameOf(line).length() + 1);
            if (nameOf(line).equals("user")) {
                addUser(value);
            } else {
                add(nameOf(line), value);
            }
        });
        return this;
    }

    /** Adds a user with permissions and passwords. A report shows only the permissions. */
    ServerConfig addUser(String aclRules) {
        return addDisplayedAs("user", aclRules, aclRules.replaceAll("(?<=\\s)([><#!])\\S+", "$1***"));
    }

    private static String nameOf(String line) {
        return line.substring(0, line.indexOf(' '));
    }

    /** Writes the file so that only its owner can read it, from its first byte on. */
    void write(Path file) throws IOException {
        Files.deleteIfExists(file);
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        List<String> lines =
                directives.stream().map(d -> d.name() + " " + d.value()).toList();
        Files.write(file, lines, StandardOpenOption.WRITE);
    }

    List<String> nonDefaults() {
        return directives.stream()
                .filter(d -> d.displayValue() != null)
                .map(d -> d.name() + " " + d.displayValue())
                .toList();
    }
}
