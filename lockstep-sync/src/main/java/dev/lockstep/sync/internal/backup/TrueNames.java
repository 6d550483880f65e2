package dev.lockstep.sync.internal.backup;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.server.Reply;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Finds the true names of commands that a source has renamed. Its stream has the secret names, which no other server would know. Thread-safe.
 */
final class TrueNames {

    /** Asks the source. */
    interface Question {
        /** The reply to {@code COMMAND INFO name}. */
        Reply ask(String name) throws RetryLaterException, InterruptedException;
    }

    private final Question question;
    private final Map<String, String> names = new ConcurrentHashMap<>();

    TrueNames(Question question) {
        this.question = question;
    }

    /**
     * A command that this release does not know, under the name that a plain server has for it.
     *
     * @param unknown runs if the source does not report the true name
     */
    CommandWords of(CommandWords words, Runnable unknown) throws InterruptedException {
        String seen = words.name();
        String name = names.get(seen);
        if (name == null) {
            try {
                name = question.ask(words.text(0)).element(0).element(0).string();
            } catch (RetryLaterException e) {
                unknown.run(); // it may answer the next time
                return words;
            }
            if (name == null && !seen.contains(".")) { // the commands of modules have a dot
                unknown.run();
            }
            name = name == null ? seen : name;
            names.put(seen, name);
        }
        return name.equalsIgnoreCase(seen)
                ? words
                : words.with(0, name.toUpperCase(Locale.ROOT).getBytes(StandardCharsets.UTF_8));
    }
}
