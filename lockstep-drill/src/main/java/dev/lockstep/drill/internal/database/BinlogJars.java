package dev.lockstep.drill.internal.database;

import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Locates the libraries needed to read the binlog of MySQL or MariaDB. Like their JDBC driver, they are not bundled with the command-line
 * tool.
 */
public final class BinlogJars {

    private static final List<String> NAMES = List.of("mysql-binlog-connector-java", "zstd-jni");

    private BinlogJars() {}

    /** @throws IllegalArgumentException if the driver's folder lacks one, or has several of a name */
    public static List<Path> findNextTo(Path driver) {
        File folder = driver.toAbsolutePath().toFile().getParentFile();
        List<Path> jars = new ArrayList<>();
        for (String name : NAMES) {
            File[] matches = folder.listFiles((_, file) -> file.startsWith(name) && file.endsWith(".jar"));
            if (matches == null || matches.length != 1) {
                throw new IllegalArgumentException("--follow requires exactly one " + name + " jar in " + folder
                        + ", next to the JDBC driver; put the jars of io.debezium:mysql-binlog-connector-java and its"
                        + " dependency zstd-jni there");
            }
            jars.add(matches[0].toPath());
        }
        return jars;
    }
}
