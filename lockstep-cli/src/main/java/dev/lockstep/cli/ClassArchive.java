package dev.lockstep.cli;

import java.io.IOException;
import java.util.Collections;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;

/**
 * The training run from which the launcher builds its class data sharing (CDS) archive. No server is available then, so it loads the
 * classes that {@code sync} needs by name.
 */
final class ClassArchive {

    private ClassArchive() {}

    /** @param arguments of the command that runs afterwards */
    public static void main(String[] arguments) throws IOException {
        try (JarFile jar = new JarFile(System.getProperty("java.class.path"))) {
            for (JarEntry entry : Collections.list(jar.entries())) {
                if (entry.getName().matches("dev/lockstep/(sync|topology|cli/data)/[^-]*\\.class")) {
                    load(entry.getName().replace(".class", "").replace('/', '.'));
                }
            }
        }
        Main.main(arguments);
    }

    private static void load(String name) {
        try {
            Class.forName(name, false, ClassArchive.class.getClassLoader());
        } catch (ClassNotFoundException | LinkageError needsAnOptionalLibrary) {
            // the command does not use it either
        }
    }
}
