package dev.lockstep.sync.internal.archive;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reads the head, the moments and the indexes of a backup, and compares them with the list in the head. It reads only the last bytes
 * of a file of data.
 */
final class FolderReader {

    /**
     * Something that is missing, has another size or cannot be parsed.
     *
     * @param path of the file, or of its run
     * @param text a sentence that names the file
     */
    record DamagedPath(Path path, String text) {}

    final FolderHead head;
    final List<Run> runs = new ArrayList<>();
    final List<UnindexedRun> unindexed = new ArrayList<>();
    final List<MomentFile> byClock = new ArrayList<>();
    final List<MomentFile> named = new ArrayList<>();
    /** The files that are missing or cannot be read to their end. A run with a readable index reports its own damage. */
    final List<DamagedPath> damage = new ArrayList<>();
    /** The entries of the head's list whose files are missing or too short. */
    final Map<String, FolderHead.Listed> unmet = new HashMap<>();

    final Set<Path> damagedFiles;
    boolean wasCopiedEarly;
    long highestNumber;

    private final Path folder;
    private final Map<Path, MomentFile> alreadyRead;

    /**
     * @param alreadyRead files of moments that need not be read again if their sizes are the same
     * @param damagedFiles files of data that are known to be damaged
     */
    FolderReader(Path folder, Map<Path, MomentFile> alreadyRead, Set<Path> damagedFiles) throws IOException {
        this.folder = folder;
        this.alreadyRead = alreadyRead;
        this.damagedFiles = damagedFiles;
        // The head lists only what is there already, and moments precede their writes. So this order sees no false
        // damage.
        this.head = FolderHead.read(folder);
        for (Map.Entry<Serial, Path> file :
                numbered(folder.resolve(MomentFile.CLOCK), "").entrySet()) {
            readMoments(file.getValue(), file.getKey(), "", byClock);
        }
        for (Path file : PrivateFiles.list(folder.resolve(MomentFile.EXACT))) {
            String[] parts = file.getFileName().toString().split("@", 2);
            Serial serial = Serial.parse(parts.length == 1 ? "0" : parts[1], "");
            if (serial != null && MomentFile.NAME.matcher(parts[0]).matches()) {
                readMoments(file, serial, parts[0], named);
            }
        }
        for (Map.Entry<Serial, Path> shard : Serial.in(folder, Run.SHARD).entrySet()) {
            for (Map.Entry<Serial, Path> run :
                    numbered(shard.getValue(), Run.PREFIX).entrySet()) {
                readRun((int) shard.getKey().number(), run.getKey(), run.getValue());
            }
        }
        if (byClock.isEmpty() && !named.isEmpty()) {
            damage.add(new DamagedPath(
                    folder.resolve(MomentFile.CLOCK),
                    "The moments in " + folder.resolve(MomentFile.CLOCK) + " are missing"));
        }
        compareWithList();
        dropPartialCopies();
    }

    /** An uploaded copy may have a file twice: whole, and as far as an older copy of the folder had it. */
    private void dropPartialCopies() {
        for (int i = byClock.size() - 1; i > 0; i--) {
            MomentFile before = byClock.get(i - 1);
            if (before.first().equals(byClock.get(i).first())) {
                byClock.remove(before.size() < byClock.get(i).size() ? i - 1 : i);
            }
        }
    }

    private NavigableMap<Serial, Path> numbered(Path in, String prefix) throws IOException {
        NavigableMap<Serial, Path> all = Serial.in(in, prefix);
        highestNumber =
                Math.max(highestNumber, all.isEmpty() ? 0 : all.lastKey().number());
        return all;
    }

    private void readMoments(Path path, Serial serial, String name, List<MomentFile> into) throws IOException {
        try {
            MomentFile file = alreadyRead.get(path);
            if (file == null || file.size() != Files.size(path)) {
                file = MomentFile.read(path, serial, name);
            }
            if (file != null) {
                into.add(file);
                Optional.ofNullable(file.damage()).ifPresent(text -> damage.add(new DamagedPath(path, text)));
            }
        } catch (NoSuchFileException e) {
            // a running backup has just deleted it
        } catch (IllegalArgumentException e) {
            damage.add(new DamagedPath(path, path + " is damaged: " + e.getMessage()));
        }
    }

    private void readRun(int shard, Serial serial, Path run) throws IOException {
        List<Path> paths = RunIndex.of(run);
        numbered(run, RunIndex.PREFIX);
        List<Run> found = new ArrayList<>();
        List<DamagedPath> wrong = new ArrayList<>();
        for (int i = paths.size() - 1; i >= 0; i--) {
            try {
                RunIndex index = RunIndex.read(paths.get(i));
                if (found.stream().noneMatch(later -> index.isContinuedBy(later.index()))) {
                    found.add(0, new Run(shard, serial, index, i == paths.size() - 1, damagedFiles));
                }
            } catch (NoSuchFileException e) {
                wrong.add(new DamagedPath(run, e.getFile() + " is missing"));
            } catch (IllegalArgumentException e) {
                wrong.add(new DamagedPath(run, paths.get(i) + " is damaged: " + e.getMessage()));
            }
        }
        if (!wrong.isEmpty() && !paths.equals(RunIndex.of(run))) {
            readRun(shard, serial, run); // a running backup has just replaced an index
        } else if (Files.exists(run)) {
            runs.addAll(found);
            if (found.isEmpty()) {
                unindexed.add(new UnindexedRun(shard, serial, run));
            }
            damage.addAll(wrong);
            wasCopiedEarly |= found.stream().anyMatch(Run::wasCopiedEarly);
        }
    }

    private void compareWithList() throws IOException {
        Map<Path, Long> sizes = new HashMap<>();
        Stream.concat(byClock.stream(), named.stream()).forEach(file -> sizes.put(file.path(), file.size()));
        Map<String, DamagedPath> found = new TreeMap<>();
        for (Map.Entry<String, FolderHead.Listed> entry : head.listed().entrySet()) {
            Path path = folder.resolve(entry.getKey());
            FolderHead.Listed listed = entry.getValue();
            boolean isIndex = entry.getKey().startsWith(Run.SHARD);
            Long size = sizes.get(path);
            // An editor may have made it longer, and each line has its checksum.
            if (isIndex ? hasIndexSince(path) : size != null && size >= listed.size()) {
                continue;
            }
            if (PrivateFiles.wasCopiedEarly(path, listed.first(), listed.last())) {
                wasCopiedEarly = true;
            } else {
                found.put(
                        entry.getKey(),
                        new DamagedPath(
                                isIndex ? Objects.requireNonNull(path.getParent()) : path,
                                isIndex
                                        ? "The run " + path.getParent() + " is missing, or its index"
                                        : path
                                                + (size == null
                                                        ? " is missing"
                                                        : " has " + size + " bytes in whole lines instead of "
                                                                + listed.size())));
            }
        }
        if (!found.isEmpty()) {
            found.keySet()
                    .retainAll(
                            FolderHead.read(folder).listed().keySet()); // a running backup may have deleted them since
        }
        Set<Path> reported = damage.stream().map(DamagedPath::path).collect(Collectors.toSet());
        found.forEach((name, wrong) -> {
            unmet.put(name, Objects.requireNonNull(head.listed().get(name)));
            if (!reported.contains(wrong.path)) {
                damage.add(wrong);
            }
        });
    }

    private static boolean hasIndexSince(Path listed) throws IOException {
        Serial serial = Serial.parse(listed.getFileName().toString(), RunIndex.PREFIX);
        NavigableMap<Serial, Path> all = Serial.in(Objects.requireNonNull(listed.getParent()), RunIndex.PREFIX);
        return Files.exists(listed) || !(serial == null ? all : all.tailMap(serial)).isEmpty();
    }
}
