package dev.lockstep.cli.data;

import dev.lockstep.cli.shared.DeploymentConverter;
import dev.lockstep.cli.shared.ParsingConverter;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.TypedPath;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/**
 * What {@code --from} names: a deployment, or files.
 *
 * @param deployment null for files
 */
record SourceArgument(@Nullable Deployment deployment, List<Path> files) {

    private static final String FILE_SCHEME_REGEX = "(?i)^file:(//(localhost)?(?=/))?";

    /** Reads a URI, or {@code file:} and paths with commas between them. */
    static final class Converter implements ITypeConverter<SourceArgument> {
        @Override
        public SourceArgument convert(String text) {
            if (!text.regionMatches(true, 0, "file:", 0, "file:".length())) {
                if (!text.contains("://") && text.matches("(?is)[./~].*|.*\\.(rdb|aof|gz)")) {
                    throw new TypeConversionException("expected a URI or HOST:PORT. To load files, use file:PATH");
                }
                return new SourceArgument(new DeploymentConverter.ForSource().convert(text), List.of());
            }
            // A file name may contain a comma, so split at commas only if no file has the whole name.
            return new SourceArgument(
                    null,
                    Files.exists(path(text))
                            ? List.of(path(text))
                            : Arrays.stream(text.split(",", -1))
                                    .map(String::strip)
                                    .map(Converter::path)
                                    .toList());
        }

        private static Path path(String text) {
            String path = text.replaceFirst(FILE_SCHEME_REGEX, "");
            if (path.isEmpty()) {
                throw new TypeConversionException("the path is empty; expected a value such as file:dump.rdb");
            }
            return new ParsingConverter<>(TypedPath::of).convert(path);
        }
    }
}
