package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.key.KeyText;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.IntStream;

/** Compares the commands of a load with the longest words, commands and strings that the target takes. Confined to one thread. */
final class TargetSizes {

    /** No server can be set to take less. */
    private static final long SURELY_TAKEN = 1 << 20;

    /** The lengths of so many strings are followed, for APPEND. */
    private static final int MOST_STRINGS = 10_000;

    private static final String WORD = "proto-max-bulk-len";
    private static final String BUFFER = "client-query-buffer-limit";

    private final CopyContext context;
    private final Map<String, Long> limits = new HashMap<>();

    /** The least length of the strings that were last set or appended to. */
    private final Map<ByteBuffer, long[]> strings = new LinkedHashMap<>(16, 0.75f, true);

    TargetSizes(CopyContext context) {
        this.context = context;
    }

    /**
     * @param payload how many bytes one more word has
     * @throws OperatorNeededException if the node will refuse the command
     */
    void words(TargetNode primary, CommandWords words, long payload) throws RetryLaterException, InterruptedException {
        long longest = payload;
        for (int i = 0; i < words.count() && words.bytes() > SURELY_TAKEN; i++) {
            longest = Math.max(longest, words.view(i).remaining());
        }
        require(primary, words, longest, WORD);
        require(primary, words, longest, BUFFER);
    }

    /** As {@link #words}, for the string that a command of the files makes. */
    void result(TargetNode primary, int database, CommandWords words) throws RetryLaterException, InterruptedException {
        if (words.is(0, "SETRANGE")) {
            require(primary, words, words.number(2) + words.view(3).remaining(), WORD);
        } else if (words.is(0, "SETBIT")) {
            require(primary, words, words.number(2) / Byte.SIZE + 1, WORD);
        } else if (words.is(0, "APPEND") || (words.is(0, "SET") && words.view(2).remaining() > SURELY_TAKEN / 16)) {
            ByteBuffer key = ByteBuffer.wrap(words.bytes(1));
            long[] before = strings.get(key);
            long length = words.view(2).remaining()
                    + (before != null && before[0] == database && words.is(0, "APPEND") ? before[1] : 0);
            require(primary, words, length, WORD);
            strings.put(key, new long[] {database, length});
            if (strings.size() > MOST_STRINGS) {
                strings.remove(strings.keySet().iterator().next());
            }
        } else if (words.is(0, "SWAPDB")) {
            forget();
        } else if (!strings.isEmpty() && !words.is(0, "PEXPIREAT")) {
            IntStream.range(1, words.count()).forEach(word -> strings.remove(words.view(word)));
        }
    }

    /** Any string may have changed. */
    void forget() {
        strings.clear();
    }

    private void require(TargetNode primary, CommandWords words, long length, String setting)
            throws RetryLaterException, InterruptedException {
        if (length <= SURELY_TAKEN) {
            return;
        }
        Long limit = limits.get(primary.node() + setting);
        if (limit == null) {
            String value = primary.connection().setting(setting);
            limit = value != null && value.matches("\\d{1,18}") ? Long.parseLong(value) : -1;
            limits.put(primary.node() + setting, limit);
        }
        if (limit < 0 && setting.equals(WORD)) {
            context.leftOut()
                    .accept("The files have values of more than 1 MB, and it could not be checked whether "
                            + primary.node() + " takes them: it does not tell its " + WORD);
        } else if (limit >= 0 && length > limit) {
            throw new OperatorNeededException(words.name() + " of the key '"
                    + KeyText.brief(words.bytes(1))
                    + "' needs " + length + " bytes in one piece, and " + primary.node() + " takes " + limit
                    + ". Raise its " + setting
                    + ", or leave the key out with --exclude");
        }
    }
}
