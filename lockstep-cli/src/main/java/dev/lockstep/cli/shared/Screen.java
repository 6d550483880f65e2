package dev.lockstep.cli.shared;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import org.jline.terminal.Size;
import org.jline.terminal.Terminal;
import org.jline.terminal.TerminalBuilder;
import org.jline.utils.AttributedString;
import org.jline.utils.Display;

/** Shows changing text: in place on a terminal, and one block after another elsewhere. */
public interface Screen extends AutoCloseable {

    void show(List<AttributedString> lines);

    @Override
    default void close() {}

    /** Returns a screen that redraws in place, if that is asked for and possible. */
    static Screen open(Output output, boolean inPlace) {
        if (inPlace && Output.stdoutIsTerminal()) {
            try {
                // Turn off JLine's signal handlers, because StopSignal handles Ctrl-C.
                Terminal terminal = TerminalBuilder.builder()
                        .system(true)
                        .dumb(true)
                        .nativeSignals(false)
                        .graphemeCluster(false)
                        .build();
                if (!terminal.getType().startsWith(Terminal.TYPE_DUMB)) {
                    InPlace screen = new InPlace(terminal, output.color().isEnabled(true));
                    ProgressDisplay.setScreen(screen);
                    return screen;
                }
                terminal.close();
            } catch (IOException e) {
                output.progress(
                        "Cannot redraw this terminal in place (" + e.getMessage() + "), so updates are appended");
            }
        }
        return inPlace ? new Blocks(output) : output::lines;
    }

    /** Blocks, each followed by an empty line. */
    record Blocks(Output output) implements Screen {
        @Override
        public void show(List<AttributedString> lines) {
            output.lines(lines);
            output.line("");
        }
    }

    /** The bottom lines of a terminal, which are redrawn where they have changed. */
    final class InPlace implements Screen {
        private static final int WRAP_INDENT = 4;

        private final Terminal terminal;
        private final Display display;
        private final boolean coloured;
        private List<AttributedString> visibleLines = List.of();

        InPlace(Terminal terminal, boolean coloured) {
            this.terminal = terminal;
            this.display = new Display(terminal, false);
            this.coloured = coloured;
        }

        @Override
        public synchronized void show(List<AttributedString> lines) {
            Size size = terminal.getSize();
            int columns = size.getColumns() > 2 * WRAP_INDENT ? size.getColumns() : 80;
            int rows = size.getRows() > 1 ? size.getRows() : 24;
            display.resize(Size.of(columns, rows));
            List<AttributedString> painted = lines.stream()
                    .map(line -> coloured ? line : new AttributedString(line.toString()))
                    .toList();
            visibleLines = fit(painted, columns - 1, rows - 1);
            display.update(new ArrayList<>(visibleLines), -1);
        }

        /** Erases the lines, runs {@code print}, and draws them again below its output. */
        synchronized void printAbove(Runnable print) {
            if (visibleLines.isEmpty()) {
                print.run();
                return;
            }
            display.update(new ArrayList<>(), 0);
            print.run();
            display.update(new ArrayList<>(visibleLines), -1);
        }

        /** Wraps long lines with an indent. Replaces the lines that exceed the height by their count. */
        static List<AttributedString> fit(List<AttributedString> lines, int columns, int rows) {
            List<AttributedString> fitted = new ArrayList<>();
            for (AttributedString line : lines) {
                AttributedString rest = line;
                while (rest.columnLength() > columns) {
                    AttributedString piece = rest.columnSubSequence(0, columns);
                    int lastSpaceIndex = piece.toString().lastIndexOf(' ');
                    boolean canBreakAtSpace =
                            !piece.toString().substring(0, lastSpaceIndex + 1).isBlank();
                    int end = canBreakAtSpace ? lastSpaceIndex + 1 : piece.length();
                    fitted.add(rest.subSequence(0, end));
                    rest = AttributedString.join(
                            AttributedString.EMPTY,
                            new AttributedString(" ".repeat(WRAP_INDENT)),
                            rest.subSequence(end, rest.length()));
                }
                fitted.add(rest);
            }
            if (fitted.size() <= rows) {
                return fitted;
            }
            List<AttributedString> shown = new ArrayList<>(fitted.subList(0, rows - 1));
            shown.add(new AttributedString("... " + (fitted.size() - rows + 1) + " more lines (enlarge the window)"));
            return shown;
        }

        @Override
        public synchronized void close() {
            ProgressDisplay.setScreen(null);
            visibleLines = List.of();
            terminal.writer().println();
            terminal.flush();
            try {
                terminal.close();
            } catch (IOException e) {
                throw new UncheckedIOException("Cannot restore the terminal settings", e);
            }
        }
    }
}
