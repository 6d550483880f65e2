package dev.lockstep.bench;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.json.JsonMapper;

/**
 * The results of a benchmark. It prints tables while the benchmark runs. If a folder was named, it then writes a JSON file with every
 * round, and a chart.
 */
final class Results {

    private final String name;
    private final String setting;
    private final Options options;
    private final PrintStream out;
    private final List<ResultTable> tables = new ArrayList<>();

    /**
     * @param name the name of its files
     * @param setting what was measured, on what
     */
    Results(String name, String setting, Options options, PrintStream out) {
        this.name = name;
        this.setting = setting + "; " + options.describeRounds();
        this.options = options;
        this.out = out;
        out.println(this.setting + ".");
    }

    /** Runs the contenders (Lockstep first) in alternating rounds under one load, and prints the table. */
    <C> void compare(
            String load,
            List<ResultTable.Column> columns,
            List<C> contenders,
            Function<C, String> name,
            InterleavedRounds.Measurement<C> round)
            throws InterruptedException, IOException {
        add(new ResultTable(load, columns, InterleavedRounds.runByName(contenders, name, options, round)));
    }

    /** Prints the table, and keeps it for {@link #write}. */
    void add(ResultTable table) {
        tables.add(table);
        out.println();
        out.print(table.markdown());
    }

    List<ResultTable> tables() {
        return tables;
    }

    /** Writes {@code NAME.json} and {@code NAME.svg}, replacing older files. */
    void write() throws IOException {
        Path folder = options.out();
        if (folder == null) {
            return;
        }
        Files.createDirectories(folder);
        Path json = folder.resolve(name + ".json");
        Path svg = folder.resolve(name + ".svg");
        JsonMapper mapper =
                JsonMapper.builder().enable(SerializationFeature.INDENT_OUTPUT).build();
        List<Load> loads = tables.stream().map(Load::of).toList();
        Files.writeString(json, mapper.writeValueAsString(new Json(options.command(), setting, loads)) + "\n");
        Files.writeString(svg, new BarChart(setting, tables).toString());
        System.err.println("Written to " + json + " and " + svg);
    }

    /** The content of the JSON file. */
    record Json(String command, String setting, List<Load> loads) {}

    record Load(String load, List<String> figures, List<Rounds> contenders) {

        static Load of(ResultTable table) {
            List<Rounds> contenders = new ArrayList<>();
            table.rounds()
                    .forEach((name, rounds) -> contenders.add(new Rounds(
                            name, rounds.stream().map(Results::rounded).toList())));
            return new Load(
                    table.load(),
                    table.columns().stream().map(ResultTable.Column::name).toList(),
                    contenders);
        }
    }

    record Rounds(String name, List<double[]> rounds) {}

    private static double[] rounded(double[] figures) {
        return Arrays.stream(figures)
                .map(figure -> Math.round(figure * 100) / 100.0)
                .toArray();
    }
}
