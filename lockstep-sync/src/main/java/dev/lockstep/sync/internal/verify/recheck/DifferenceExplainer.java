package dev.lockstep.sync.internal.verify.recheck;

import dev.lockstep.format.internal.key.HashKey;
import dev.lockstep.sync.internal.verify.content.Buckets;
import dev.lockstep.sync.internal.verify.content.ElementHasher;
import dev.lockstep.sync.internal.verify.content.ElementSample;
import dev.lockstep.sync.internal.verify.content.KeyReadState;
import dev.lockstep.sync.internal.verify.content.KeyState;
import dev.lockstep.sync.internal.verify.content.PairedReader;
import dev.lockstep.sync.internal.verify.content.PairedReader.Both;
import dev.lockstep.sync.internal.verify.content.StreamContentReader;
import dev.lockstep.sync.verify.Difference.Finding;
import dev.lockstep.sync.verify.Difference.Kind;
import dev.lockstep.sync.verify.Part;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;

/**
 * Describes for the user how a key differs between source and target, such as "2 fields are missing in the target". It reads the value
 * again on both sides, but never shows its content.
 *
 * <p>A {@code Part} is one separately compared aspect of a value, such as its elements, its field TTLs or a stream's groups. An
 * {@code ElementSample} holds the hashes of individual elements, up to a limit.
 */
public final class DifferenceExplainer {
    /* Elements are compared by the hashes of their names (field, member or index) and bodies (value or score). A value whose hashes do not
     * fit into memory is read twice. The first read computes one digest per hash bucket. The second compares the elements of the differing
     * buckets one by one. */

    private static final Map<String, String> ELEMENT_NOUN_BY_TYPE =
            Map.of("set", "member", "hash", "field", "zset", "member", "stream", "entry");

    private static final String MATCHES_NOW =
            "differed during the comparison, but matched when re-read for this report";

    private final PairedReader sides;

    public DifferenceExplainer(PairedReader sides) {
        this.sides = sides;
    }

    List<Finding> explain(Suspect suspect) throws InterruptedException {
        KeyState source = suspect.states().source();
        KeyState target = suspect.states().target();
        List<Finding> findings = new ArrayList<>();
        boolean contentDiffers = false;
        for (Kind kind : suspect.kinds()) {
            switch (kind) {
                case MISSING -> findings.add(new Finding(kind, "missing in the target"));
                case EXTRA -> findings.add(new Finding(kind, "only in the target"));
                case TYPE ->
                    findings.add(new Finding(
                            kind, "type " + source.type() + " in the source, " + target.type() + " in the target"));
                case EXPIRY ->
                    findings.add(new Finding(
                            kind,
                            "expires " + source.expiry() + " in the source, " + target.expiry() + " in the target"));
                default -> contentDiffers = true;
            }
        }
        if (contentDiffers) {
            findings.addAll(explainContent(suspect, source.type()));
        }
        return findings;
    }

    private List<Finding> explainContent(Suspect suspect, String type) throws InterruptedException {
        BitSet buckets = bucketsToSample(suspect);
        Both<KeyReadState<ElementSample>> read = sides.read(suspect.key(), _ -> new ElementSample(buckets));
        Both<ElementSample> samples =
                new Both<>(read.source().elements(), read.target().elements());
        // The number of elements, or of bytes for a string.
        Both<Long> lengths =
                new Both<>(read.source().elementsRead(), read.target().elementsRead());
        List<Finding> findings = new ArrayList<>();
        for (Part part : Part.values()) {
            // COUNTED and OWNER are auxiliary digests, which would repeat the findings of READ_COUNT and PENDING.
            if (suspect.kinds().contains(part.kind) && part != Part.COUNTED && part != Part.OWNER) {
                findings.add(new Finding(part.kind, describePart(part, type, lengths, samples)));
            }
        }
        return findings;
    }

    /** All buckets if both values fit into a sample, and otherwise those that differ. */
    private BitSet bucketsToSample(Suspect suspect) throws InterruptedException {
        Both<KeyState> states = suspect.states();
        if (elementCount(states.source()) + elementCount(states.target()) <= ElementSample.MAX_ELEMENTS) {
            return Buckets.all();
        }
        Both<KeyReadState<Buckets>> digests = sides.read(suspect.key(), Buckets::new);
        return digests.source().elements().differing(digests.target().elements());
    }

    private static long elementCount(KeyState state) {
        long count = 0;
        for (Part part : Part.values()) {
            count += state.content().count(part);
        }
        return count;
    }

    private String describePart(Part part, String type, Both<Long> lengths, Both<ElementSample> samples) {
        ElementSample.Comparison comparison = ElementSample.compare(samples.source(), samples.target(), part);
        boolean isTruncated = samples.source().isFull() || samples.target().isFull();
        return switch (part) {
            case VALUE -> "value: " + describeValue(type, lengths, comparison, isTruncated);
            case FIELD_EXPIRY -> "field TTLs: " + describeCounts("field", comparison, isTruncated);
            case STREAM -> "stream: " + describeStreamHeader(samples);
            case GROUP -> "groups: " + describeCounts("group", comparison, isTruncated);
            case READ_COUNT, COUNTED -> "entries read: " + describeCounts("group", comparison, isTruncated);
            case CONSUMER -> "consumers: " + describeCounts("consumer", comparison, isTruncated);
            case PENDING, OWNER -> "pending: " + describeCounts("entry", comparison, isTruncated);
        };
    }

    private static String describeValue(
            String type, Both<Long> lengths, ElementSample.Comparison comparison, boolean isTruncated) {
        String length = lengths.source().equals(lengths.target())
                ? "length " + lengths.source()
                : "length " + lengths.source() + " in the source, " + lengths.target() + " in the target";
        return switch (type) {
            case "string" -> length + (lengths.source().equals(lengths.target()) ? ", different content" : "");
            case "list" ->
                length
                        + (comparison.firstPosition() == Long.MAX_VALUE
                                ? ""
                                : ", first difference at element " + comparison.firstPosition());
            case "set", "hash", "zset", "stream" ->
                describeCounts(ELEMENT_NOUN_BY_TYPE.getOrDefault(type, "element"), comparison, isTruncated);
            default -> describeDifferentDumps(type);
        };
    }

    static String describeDifferentDumps(String type) {
        return "the DUMP payloads differ, but the values may still be equal; type " + type
                + " can be compared only with DUMP";
    }

    private static String describeCounts(String noun, ElementSample.Comparison comparison, boolean isTruncated) {
        StringJoiner text = new StringJoiner(", ");
        appendCount(text, comparison.changed(), noun, "differs", "differ");
        appendCount(text, comparison.missing(), noun, "is missing in the target", "are missing in the target");
        appendCount(text, comparison.extra(), noun, "is only in the target", "are only in the target");
        if (text.length() == 0) {
            return MATCHES_NOW;
        }
        return (isTruncated ? "at least " : "") + text;
    }

    private static void appendCount(
            StringJoiner text, long count, String noun, String singularVerb, String pluralVerb) {
        if (count == 1) {
            text.add("1 " + noun + " " + singularVerb);
        } else if (count > 1) {
            String plural = noun.equals("entry") ? "entries" : noun + "s";
            text.add(String.format(Locale.ROOT, "%,d %s %s", count, plural, pluralVerb));
        }
    }

    private String describeStreamHeader(Both<ElementSample> samples) {
        StringJoiner differing = new StringJoiner(", ");
        for (String field : StreamContentReader.HEADER_FIELDS) {
            ElementSample.Name name = nameOf(field, sides.source().hashKey());
            ElementSample.Body atSource = samples.source().of(Part.STREAM).get(name);
            ElementSample.Body atTarget = samples.target().of(Part.STREAM).get(name);
            if (!Objects.equals(atSource, atTarget)) {
                differing.add(field);
            }
        }
        return differing.length() == 0 ? MATCHES_NOW : "different " + differing;
    }

    /** The hash under which a sample stores the metadata field of this name. The hasher passes it to the callback in {@code end}. */
    private static ElementSample.Name nameOf(String text, HashKey hashKey) {
        ElementSample.Name[] name = new ElementSample.Name[1];
        new ElementHasher(hashKey, (_, high, low, _, _) -> name[0] = new ElementSample.Name(high, low))
                .name(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)))
                .end(Part.STREAM);
        return name[0];
    }
}
