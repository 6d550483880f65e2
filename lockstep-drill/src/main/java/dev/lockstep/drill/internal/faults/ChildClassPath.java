package dev.lockstep.drill.internal.faults;

import java.io.BufferedOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.JarURLConnection;
import java.net.URI;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/**
 * Builds a class path with which a child JVM finds the same classes as a given class loader. {@code java.class.path} is not enough: Spring
 * Boot jars, Maven plugins and the module path do not use it.
 */
final class ChildClassPath {

    private ChildClassPath() {}

    /** @param folder receives a copy of each nested jar, which a JVM cannot open in place */
    static String of(ClassLoader loader, Path folder) {
        Set<String> entries = new LinkedHashSet<>();
        entries.add(System.getProperty("java.class.path"));
        try {
            for (URL root : Collections.list(loader.getResources(""))) {
                if (root.getProtocol().equals("file")) {
                    entries.add(toFilePath(root));
                }
            }
            for (URL manifest : Collections.list(loader.getResources(JarFile.MANIFEST_NAME))) {
                if (manifest.openConnection() instanceof JarURLConnection jar) {
                    URL jarUrl = jar.getJarFileURL();
                    boolean isFile = jarUrl.getProtocol().equals("file")
                            && !jarUrl.getPath().contains("!/");
                    entries.add(
                            isFile
                                    ? toFilePath(jarUrl)
                                    : copy(jar.getJarFile(), folder.resolve(entries.size() + ".jar")));
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException("Cannot build the class path for a child process of the drill: " + e, e);
        }
        return String.join(File.pathSeparator, entries);
    }

    /** Some class loaders do not escape the spaces in their URLs. */
    private static String toFilePath(URL url) {
        return URI.create(url.toString().replace(" ", "%20")).getPath();
    }

    /** Leaves the jar open, because its class loader may use the same object. */
    private static String copy(JarFile jar, Path to) throws IOException {
        try (ZipOutputStream copy = new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(to)))) {
            copy.setLevel(0);
            for (JarEntry entry : Collections.list(jar.entries())) {
                copy.putNextEntry(new ZipEntry(entry.getName()));
                if (!entry.isDirectory()) {
                    try (InputStream bytes = jar.getInputStream(entry)) {
                        bytes.transferTo(copy);
                    }
                }
            }
        }
        return to.toString();
    }
}
