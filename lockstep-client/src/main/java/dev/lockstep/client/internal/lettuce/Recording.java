package dev.lockstep.client.internal.lettuce;

import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.output.MultiOutput;
import io.lettuce.core.protocol.ProtocolKeyword;
import io.netty.handler.codec.DecoderException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Records a reply while Lettuce decodes it. The client replays it into the caller's output once it is complete and valid.
 *
 * <p>Otherwise a connection that breaks in the middle of an array would leave the first elements in the caller's output, and the retry
 * would add them again.
 */
public final class Recording extends CommandOutput<byte[], byte[], Void> {

    /** One call that Lettuce's decoder has made on this output, which can be repeated on another output. */
    private sealed interface Event {
        void play(CommandOutput<?, ?, ?> target);
    }

    /** A string, or a nil. */
    private static final class BulkString implements Event {
        private final byte @Nullable [] content;

        BulkString(byte @Nullable [] content) {
            this.content = content;
        }

        @Override
        public void play(CommandOutput<?, ?, ?> target) {
            target.set(wrap(content));
        }
    }

    private record IntegerValue(long value) implements Event {
        @Override
        public void play(CommandOutput<?, ?, ?> target) {
            target.set(value);
        }
    }

    private record Failure(String message, Consumer<CommandOutput<?, ?, ?>> event) implements Event {
        @Override
        public void play(CommandOutput<?, ?, ?> target) {
            event.accept(target);
        }
    }

    /** The end of a value. The elements of the outermost array have the depth 1. */
    private record End(int depth) implements Event {
        private static final End[] SHARED =
                IntStream.range(0, 8).mapToObj(End::new).toArray(End[]::new);

        static End at(int depth) {
            return depth < SHARED.length ? SHARED[depth] : new End(depth);
        }

        @Override
        public void play(CommandOutput<?, ?, ?> target) {
            target.complete(depth);
        }
    }

    private record Other(Consumer<CommandOutput<?, ?, ?>> event) implements Event {
        @Override
        public void play(CommandOutput<?, ?, ?> target) {
            event.accept(target);
        }
    }

    private final List<Event> events = new ArrayList<>();
    /** Whether the reply has a value that a missing key could not have produced. */
    private boolean hasContent;

    private boolean hasNil;

    @SuppressWarnings("NullAway") // Lettuce's outputs start with a null result
    public Recording() {
        super(ByteArrayCodec.INSTANCE, null);
    }

    /** Plays everything that was recorded into {@code target}, in order. */
    public void replay(CommandOutput<?, ?, ?> target) {
        for (int i = 0; i < events.size(); i++) {
            events.get(i).play(target);
        }
    }

    /** Replays the recording, but passes each exception that {@code target} throws to {@code onFailure}, and continues. */
    void replay(CommandOutput<?, ?, ?> target, Consumer<Throwable> onFailure) {
        for (Event event : events) {
            try {
                event.play(target);
            } catch (Throwable e) {
                onFailure.accept(e);
            }
        }
    }

    /** The exception for a call whose output or codec has thrown {@code cause}. */
    public static DecoderException unreadable(ProtocolKeyword command, Throwable cause) {
        String why = cause instanceof UnsupportedOperationException
                ? "its CommandOutput does not support this reply type. Use a matching output, such as"
                        + " IntegerOutput for an integer reply"
                : "the codec cannot decode it";
        return new DecoderException("The reply to " + command + " arrived, but " + why, cause);
    }

    /** Whether this reply to an EXEC says that the server executed nothing. */
    public boolean isDiscarded() {
        MultiOutput<byte[], byte[]> probe = new MultiOutput<>(ByteArrayCodec.INSTANCE);
        if (!events.isEmpty()) {
            events.getFirst().play(probe); // the later events are the replies of the commands
        }
        return probe.get().wasDiscarded();
    }

    /** The error if the whole reply is one, or else null. {@link #getError} also returns an error inside an array. */
    public @Nullable String replyError() {
        return events.isEmpty() ? getError() : errorAt(0);
    }

    /**
     * A summary of one element of an array reply.
     *
     * @param error the element's error message; null if the element is not an error
     * @param nilOrZero whether the element is nil or the integer 0
     */
    public record Element(@Nullable String error, boolean nilOrZero) {}

    /** The elements of an array, such as the reply to EXEC. */
    public List<Element> elements() {
        List<Element> elements = new ArrayList<>();
        // Event 0 is the array's header.
        int start = 1;
        for (int i = start; i < events.size(); i++) {
            if (events.get(i) instanceof End end && end.depth() == 1) {
                Event first = events.get(start);
                boolean nilOrZero = (first instanceof BulkString text && text.content == null)
                        || (first instanceof IntegerValue number && number.value() == 0);
                elements.add(new Element(errorAt(start), nilOrZero));
                start = i + 1;
            }
        }
        return elements;
    }

    private @Nullable String errorAt(int index) {
        return events.get(index) instanceof Failure failure ? failure.message() : null;
    }

    /** Returns a copy for replay, with the first bulk string replaced by {@code text}. Used to rewrite the cursor of a SCAN reply. */
    public Recording withFirst(String text) {
        Recording changed = new Recording();
        boolean replaced = false;
        for (Event event : events) {
            boolean first = !replaced && event instanceof BulkString;
            replaced |= first;
            changed.events.add(first ? new BulkString(text.getBytes(StandardCharsets.US_ASCII)) : event);
        }
        return changed;
    }

    /** Copies another recording into this one, which is expected to be empty. */
    public void take(Recording other) {
        events.addAll(other.events);
        hasContent = other.hasContent;
        hasNil = other.hasNil;
        if (other.hasError()) {
            super.setError(other.getError());
        }
    }

    /** The strings and nils, in order. */
    public List<@Nullable ByteBuffer> strings() {
        List<@Nullable ByteBuffer> strings = new ArrayList<>();
        for (Event event : events) {
            if (event instanceof BulkString text) {
                strings.add(wrap(text.content));
            }
        }
        return strings;
    }

    /** The integers, in order. */
    public List<Long> numbers() {
        List<Long> numbers = new ArrayList<>();
        for (Event event : events) {
            if (event instanceof IntegerValue number) {
                numbers.add(number.value());
            }
        }
        return numbers;
    }

    /** Whether a missing key could have produced this reply: it is an error, or has only nils, zeros, empty strings and empty lists. */
    public boolean isBare() {
        return !hasContent || hasError();
    }

    /** The reply's first string, with one character for each byte; null if it has none, or a nil comes first. */
    public @Nullable String firstString() {
        for (Event event : events) {
            if (event instanceof BulkString text) {
                return text.content == null ? null : new String(text.content, StandardCharsets.ISO_8859_1);
            }
        }
        return null;
    }

    /** Whether the reply contains a nil, as that of MGET does for a missing key. */
    public boolean hasGap() {
        return hasNil;
    }

    @Override
    public void set(@Nullable ByteBuffer bytes) {
        byte[] copy = copy(bytes);
        updateFlags(copy);
        events.add(new BulkString(copy));
    }

    @Override
    public void setSingle(@Nullable ByteBuffer bytes) {
        byte[] copy = copy(bytes);
        updateFlags(copy);
        events.add(new Other(target -> target.setSingle(wrap(copy))));
    }

    private void updateFlags(byte @Nullable [] copy) {
        hasNil |= copy == null;
        hasContent |= copy != null && copy.length > 0;
    }

    @Override
    public void setBigNumber(@Nullable ByteBuffer bytes) {
        byte[] copy = copy(bytes);
        hasContent = true;
        events.add(new Other(target -> target.setBigNumber(wrap(copy))));
    }

    @Override
    public void set(long integer) {
        hasContent |= integer != 0 && integer != -2; // -2 is the TTL of a missing key
        events.add(new IntegerValue(integer));
    }

    @Override
    public void set(double number) {
        hasContent = true;
        events.add(new Other(target -> target.set(number)));
    }

    @Override
    public void set(boolean value) {
        hasContent |= value;
        events.add(new Other(target -> target.set(value)));
    }

    @Override
    public void setError(ByteBuffer error) {
        byte[] copy = copy(error);
        super.setError(error);
        events.add(new Failure(getError(), target -> target.setError(wrap(copy))));
    }

    @Override
    public void setError(String error) {
        events.add(new Failure(error, target -> target.setError(error)));
        super.setError(error);
    }

    @Override
    public void multi(int count) {
        events.add(new Other(target -> target.multi(count)));
    }

    @Override
    public void multiArray(int count) {
        events.add(new Other(target -> target.multiArray(count)));
    }

    @Override
    public void multiPush(int count) {
        events.add(new Other(target -> target.multiPush(count)));
    }

    @Override
    public void multiMap(int count) {
        events.add(new Other(target -> target.multiMap(count)));
    }

    @Override
    public void multiSet(int count) {
        events.add(new Other(target -> target.multiSet(count)));
    }

    @Override
    public void complete(int depth) {
        events.add(End.at(depth));
    }

    private static byte @Nullable [] copy(@Nullable ByteBuffer bytes) {
        if (bytes == null) {
            return null;
        }
        byte[] copy = new byte[bytes.remaining()];
        bytes.get(bytes.position(), copy);
        return copy;
    }

    @SuppressWarnings("NullAway") // Lettuce's outputs take null for a nil reply
    private static ByteBuffer wrap(byte @Nullable [] copy) {
        return copy == null ? null : ByteBuffer.wrap(copy);
    }
}
