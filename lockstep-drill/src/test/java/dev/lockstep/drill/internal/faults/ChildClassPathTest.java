package dev.lockstep.drill.internal.faults;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.net.JarURLConnection;
import java.net.URI;
import java.net.URL;
import java.net.URLClassLoader;
import java.net.URLConnection;
import java.net.URLStreamHandler;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ChildClassPathTest {
    @TempDir
    Path dir;

    @Test
    void hasWhatAClassLoaderFindsBesideTheClassPathOfTheJvm() throws IOException {
        Path classes = Files.createDirectory(dir.resolve("my classes"));
        Files.writeString(classes.resolve("in-folder"), "");
        URL[] places = {classes.toUri().toURL(), jar("in-jar").toUri().toURL()};
        Path copies = Files.createDirectory(dir.resolve("copies"));

        try (URLClassLoader loader = new URLClassLoader(places, null)) {
            assertFinds(ChildClassPath.of(loader, copies), "in-folder", "in-jar");
        }
        assertThat(copies).isEmptyDirectory();
    }

    @Test
    void hasACopyOfAJarThatIsNoFile() throws IOException {
        try (JarFile inner = new JarFile(jar("nested").toFile())) {
            URL manifest =
                    URL.of(URI.create("jar:file:/app.jar!/lib/inner.jar!/" + JarFile.MANIFEST_NAME), within(inner));
            ClassLoader loader = new ClassLoader(null) {
                @Override
                protected Enumeration<URL> findResources(String name) {
                    return Collections.enumeration(name.isEmpty() ? List.of() : List.of(manifest));
                }
            };

            assertFinds(ChildClassPath.of(loader, Files.createDirectory(dir.resolve("copies"))), "nested");
        }
    }

    /** Opens URLs as the launcher of Spring Boot does. */
    private static URLStreamHandler within(JarFile inner) {
        return new URLStreamHandler() {
            @Override
            protected URLConnection openConnection(URL url) throws IOException {
                return new JarURLConnection(url) {
                    @Override
                    public void connect() {}

                    @Override
                    public URL getJarFileURL() {
                        return url;
                    }

                    @Override
                    public JarFile getJarFile() {
                        return inner;
                    }
                };
            }
        };
    }

    private Path jar(String entry) throws IOException {
        Path jar = dir.resolve(entry + " 1.jar");
        try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(jar), new Manifest())) {
            out.putNextEntry(new JarEntry(entry));
        }
        return jar;
    }

    private static void assertFinds(String classPath, String... resources) throws IOException {
        List<URL> places = new ArrayList<>();
        for (String entry : classPath.split(File.pathSeparator, -1)) {
            places.add(Path.of(entry).toUri().toURL());
        }
        try (URLClassLoader child = new URLClassLoader(places.toArray(URL[]::new), null)) {
            assertThat(resources).allMatch(name -> child.getResource(name) != null);
        }
    }
}
