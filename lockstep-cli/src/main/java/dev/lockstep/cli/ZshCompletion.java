package dev.lockstep.cli;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** Generates the zsh completion function. Picocli's own script would change options and aliases of the user's shell. */
final class ZshCompletion {

    private ZshCompletion() {}

    static String generate(CommandLine lockstep) {
        List<String> commands = new ArrayList<>();
        List<String> cases = new ArrayList<>();
        lockstep.getSubcommands().forEach((name, command) -> {
            commands.add(quoted(name + ":"
                    + ManPages.summary(command.getCommandSpec().usageMessage().description())));
            cases.add(name + ") _arguments " + options(command) + " ;;");
        });
        return """
                #compdef lockstep
                local -a commands=(
                  %s
                )
                if (( CURRENT == 2 )); then
                  _describe command commands || _arguments %s
                  return
                fi
                shift words
                (( CURRENT-- ))
                case $words[1] in
                  %s
                esac
                """.formatted(String.join("\n  ", commands), options(lockstep), String.join("\n  ", cases));
    }

    private static String options(CommandLine command) {
        List<String> words = new ArrayList<>();
        for (OptionSpec option : command.getCommandSpec().options()) {
            if (!option.hidden()) {
                List.of(option.names()).forEach(name -> words.add(option(name, option)));
            }
        }
        // In the syntax of _arguments: accept any positional arguments, and offer no completions for them.
        words.add("*: : ");
        return words.stream().map(ZshCompletion::quoted).collect(Collectors.joining(" \\\n    "));
    }

    private static String option(String name, OptionSpec option) {
        String help = "[" + escaped(ManPages.summary(option.description())) + "]";
        if (option.arity().max() == 0) {
            return name + help;
        }
        String repeats = option.isMultiValue() ? "*" : "";
        String separator = option.arity().min() == 0 ? "=-" : "="; // an optional value must be in the same word
        return repeats + name + separator + help + ":" + escaped(option.paramLabel()) + ":" + values(option);
    }

    private static String values(OptionSpec option) {
        if (option.completionCandidates() != null) {
            return "(" + String.join(" ", option.completionCandidates()).toLowerCase(Locale.ROOT) + ")";
        }
        return option.type() == Path.class ? "_files" : " ";
    }

    private static String escaped(String text) {
        return text.replaceAll("[\\[\\]:\\\\]", "\\\\$0");
    }

    private static String quoted(String word) {
        return "'" + word.replace("'", "'\\''") + "'";
    }
}
