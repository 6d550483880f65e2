package dev.lockstep.format.internal.file;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** A manifest is refused, or names only files beside it. */
final class ManifestFuzz {

    private static final String MANIFEST = """
            # kept
            file gone.aof seq 1 type h
            file "my\\x20base\\xc3\\xa4\\t.rdb" seq 2 type b sha256 00ff
            file 'appendonly.aof.1.incr.aof' seq 1 type i startoffset 7 endoffset 9\r
            """;

    private ManifestFuzz() {}

    static FuzzTarget manifests() {
        return new FuzzTarget(
                () -> List.of(MANIFEST.getBytes(StandardCharsets.UTF_8), MANIFEST.getBytes(StandardCharsets.UTF_16)),
                (input, folder) -> {
                    Path manifest = Files.write(folder.resolve("a.manifest"), input);
                    for (ServerFiles.Part part :
                            ServerFiles.ofManifest(manifest).parts()) {
                        assertThat(part.path().normalize().getParent()).isEqualTo(folder);
                    }
                });
    }
}
