package dev.lockstep.cli.shared;

import com.fasterxml.jackson.annotation.JsonIgnoreType;
import dev.lockstep.doctor.Finding;
import dev.lockstep.topology.Message;
import java.io.PrintWriter;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.jline.utils.AttributedString;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.std.ToStringSerializer;

/** Where a command prints: results go to stdout, and progress goes to stderr. */
public final class Output {
    private final PrintWriter out;
    private final PrintWriter err;
    private final Color color;
    private final boolean json;
    private final boolean service;

    Output(PrintWriter out, PrintWriter err, Color color, boolean json, boolean service) {
        this.out = out;
        this.err = err;
        this.color = color;
        this.json = json;
        this.service = service;
    }

    public static boolean stdoutIsTerminal() {
        return isTerminal(1);
    }

    public static boolean stderrIsTerminal() {
        return isTerminal(2);
    }

    /** The launcher passes the answer, since asking the C library slows the start. */
    private static boolean isTerminal(int descriptor) {
        String terminals = System.getProperty("lockstep.terminals");
        return terminals == null
                ? Isatty.test(descriptor)
                : Arrays.asList(terminals.split(",", -1)).contains(String.valueOf(descriptor));
    }

    /** The width of the terminal, which the launcher passes; 0 if unknown. */
    public static int terminalColumns() {
        return Integer.getInteger("lockstep.columns", 0);
    }

    /** The command's name as the user typed it, so that printed examples work as they are. The launcher passes it. */
    public static String commandName() {
        String typed = System.getProperty("lockstep.command", "lockstep");
        return typed.contains(" ") ? "'" + typed + "'" : typed;
    }

    /** Prints text that has its own line breaks. */
    public void text(String text) {
        out.print(text);
        out.flush();
    }

    public void line(String line) {
        out.println(line);
    }

    /** Prints lines, in colour if colour is on. */
    public void lines(List<AttributedString> lines) {
        boolean coloured = color.isEnabled(stdoutIsTerminal());
        lines.forEach(line -> out.println(coloured ? line.toAnsi() : line.toString()));
    }

    /** Whether stdout still has a reader. {@code head}, for example, closes it early. */
    public boolean hasReader() {
        return !out.checkError();
    }

    Color color() {
        return color;
    }

    public boolean isJson() {
        return json;
    }

    /** Prints a command's result: with {@code --json} the facts as one object on one line, or else what {@code asText} prints. */
    public void result(Object facts, Consumer<Output> asText) {
        if (json) {
            out.println(Json.MAPPER.writeValueAsString(facts));
        } else {
            asText.accept(this);
        }
    }

    public void progress(String line) {
        ProgressDisplay.printAbove(() -> err.println(line));
    }

    /** Replaces the last line of stderr, which must be a terminal. An empty text clears it. */
    public void rewriteProgress(String text) {
        ProgressDisplay.rewriteLine(err, text);
    }

    /** Prints an event or a warning on stderr, or into the log of a service. */
    public void event(Level level, String text) {
        if (service) {
            LoggerFactory.getLogger(Output.class).atLevel(level).log("{}", text);
        } else {
            progress((level == Level.WARN ? "warning: " : "") + text);
        }
    }

    /** Loads Jackson on first use, so that commands without JSON start sooner. */
    private static final class Json {
        static final JsonMapper MAPPER = JsonMapper.builder()
                .disable(MapperFeature.SORT_PROPERTIES_ALPHABETICALLY)
                .addMixIn(Message.class, Omitted.class)
                .addMixIn(Finding.Text.class, Omitted.class)
                // A message without an English twin, as the value of a map, is written in English.
                .addModule(new SimpleModule().addSerializer(Message.class, ToStringSerializer.instance))
                .build();

        /** The output has the English of a text, and not its translatable twin. */
        @JsonIgnoreType
        private interface Omitted {}
    }
}
