package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.HashKey;
import dev.lockstep.sync.verify.BothSides.Both;
import dev.lockstep.sync.verify.Difference.Finding;
import dev.lockstep.sync.verify.Difference.Kind;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;

/** Describes how a key differs, without showing a value. It reads both sides once more, and a large value twice. */
final class Explanation {
    /* A value with more elements than fit into memory is read twice. The first reading sums its elements by buckets. The second
     * compares the elements of the differing buckets one by one. */

    private static final Map<String, String> ELEMENTS =
            Map.of("set", "member", "hash", "field", "zset", "member", "stream", "entry");

    private final BothSides sides;

    Explanation(BothSides sides) {
        this.sides = sides;
    }

    /** The findings from the suspect's last states, and from reading its value again. */
    List<Finding> of(Suspect suspect) throws InterruptedException {
        KeyState source = suspect.states().source();
        KeyState target = suspect.states().target();
        List<Finding> findings = new ArrayList<>();
        boolean contentDiffers = false;
        for (Kind kind : suspect.kinds()) {
            switch (kind) {
                case MISSING -> findings.add(new Finding(kind, "missing in the target"));
                case EXTRA -> findings.add(new Finding(kind, "only in the target"));
                case TYPE ->
                    findings.add(new Finding(kind, "type " + source.type() + ", in the target " + target.type()));
                case EXPIRY ->
                    findings.add(
                            new Finding(kind, "expires " + source.expiry() + ", in the target " + target.expiry()));
                default -> contentDiffers = true;
            }
        }
        if (contentDiffers) {
            findings.addAll(ofContent(suspect, source.type()));
        }
        return findings;
    }

    private List<Finding> ofContent(Suspect suspect, String type) throws InterruptedException {
        BitSet buckets = Buckets.all();
        if (elements(suspect.states().source()) + elements(suspect.states().target()) > Sample.MOST) {
            Both<KeyReading<Buckets>> rough = sides.read(suspect.key(), Buckets::new);
            buckets = rough.source().elements().differing(rough.target().elements());
        }
        BitSet wanted = buckets;
        HashKey[] hashKey = new HashKey[1];
        Both<KeyReading<Sample>> read = sides.read(suspect.key(), key -> {
            hashKey[0] = key;
            return new Sample(wanted);
        });
        Both<Sample> samples =
                new Both<>(read.source().elements(), read.target().elements());
        Both<Long> lengths =
                new Both<>(read.source().elementsRead(), read.target().elementsRead());
        List<Finding> findings = new ArrayList<>();
        for (Part part : Part.values()) {
            if (suspect.kinds().contains(part.kind) && part != Part.COUNTED && part != Part.OWNER) {
                findings.add(new Finding(part.kind, text(part, type, lengths, samples, hashKey[0])));
            }
        }
        return findings;
    }

    private static long elements(KeyState state) {
        long count = 0;
        for (Part part : Part.values()) {
            count += state.content().count(part);
        }
        return count;
    }

    private static String text(Part part, String type, Both<Long> lengths, Both<Sample> samples, HashKey hashKey) {
        Sample.Comparison found = Sample.compare(samples.source(), samples.target(), part);
        boolean more = samples.source().isFull() || samples.target().isFull();
        return switch (part) {
            case VALUE -> "value: " + value(type, lengths, found, more);
            case FIELD_EXPIRY -> "expiry of fields: " + counts("field", found, more);
            case STREAM -> "stream: " + header(samples, hashKey);
            case GROUP -> "groups: " + counts("group", found, more);
            case READ_COUNT, COUNTED -> "entries read: " + counts("group", found, more);
            case CONSUMER -> "consumers: " + counts("consumer", found, more);
            case PENDING, OWNER -> "pending: " + counts("entry", found, more);
        };
    }

    private static String value(String type, Both<Long> lengths, Sample.Comparison found, boolean more) {
        String length = lengths.source().equals(lengths.target())
                ? "length " + lengths.source()
                : "length " + lengths.source() + " against " + lengths.target();
        return switch (type) {
            case "string" -> length + (lengths.source().equals(lengths.target()) ? ", other bytes" : "");
            case "list" ->
                length
                        + (found.first() == Long.MAX_VALUE
                                ? ""
                                : ", the first that differs is element " + found.first());
            case "set", "hash", "zset", "stream" -> counts(ELEMENTS.getOrDefault(type, "element"), found, more);
            default -> "the serialised forms of type " + type + " differ, which may mean nothing";
        };
    }

    private static String counts(String what, Sample.Comparison found, boolean more) {
        StringJoiner text = new StringJoiner(", ");
        count(text, found.changed(), what, "differs", "differ");
        count(text, found.missing(), what, "is missing in the target", "are missing in the target");
        count(text, found.extra(), what, "is only in the target", "are only in the target");
        if (text.length() == 0) {
            return "they differed, and do so no more";
        }
        return (more ? "at least " : "") + text;
    }

    private static void count(StringJoiner text, long count, String what, String one, String many) {
        if (count == 1) {
            text.add("1 " + what + " " + one);
        } else if (count > 1) {
            String plural = what.equals("entry") ? "entries" : what + "s";
            text.add(String.format(Locale.ROOT, "%,d %s %s", count, plural, many));
        }
    }

    private static String header(Both<Sample> samples, HashKey hashKey) {
        StringJoiner differing = new StringJoiner(", ");
        for (String field : StreamContent.HEADER_FIELDS) {
            Sample.Name name = nameOf(field, hashKey);
            Sample.Body atSource = samples.source().of(Part.STREAM).get(name);
            Sample.Body atTarget = samples.target().of(Part.STREAM).get(name);
            if (!Objects.equals(atSource, atTarget)) {
                differing.add(field);
            }
        }
        return differing.length() == 0 ? "it differed, and does so no more" : "another " + differing;
    }

    /** The hash of an element's name, as {@link ElementHasher} computes it. */
    private static Sample.Name nameOf(String text, HashKey hashKey) {
        Sample.Name[] name = new Sample.Name[1];
        new ElementHasher(hashKey, (part, high, low, bodyHigh, bodyLow) -> name[0] = new Sample.Name(high, low))
                .name(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)))
                .end(Part.STREAM);
        return name[0];
    }
}
