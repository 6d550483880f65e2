package dev.lockstep.cli.shared;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Recognizes the connection options of redis-cli, and suggests the equivalent command with a URI. It repeats only values that have the form
 * of an address, so that it never prints a password.
 */
final class RedisCliHint {
    private static final String HOST = "(?:[\\w.-]+|\\[[\\p{XDigit}:.]+\\])";
    private static final String PORT = "\\d{1,5}";
    private static final String ADDRESS = HOST + "(?::" + PORT + ")?";

    /** Groups: 1 scheme, 2 user, 3 password, 4 the rest. A URI with a query does not match, since that may hold secrets too. */
    private static final Pattern URI = Pattern.compile("((?:redis|valkey)[a-z+-]*://)(?:(?:([\\w.-]*):)?([^/?#]*)@)?("
            + ADDRESS + "(?:," + ADDRESS + ")*(?:/\\d*)?(?:#[\\w.-]+)?)");

    private static final Set<String> WITH_VALUE = Set.of("-p", "-a", "-u", "-n", "--user", "--pass", "--port");

    /** The arguments of each command that takes a URI. */
    private static final Map<String, String> ARGUMENTS = Map.of(
            "status", "<uri>",
            "doctor", "<uri>",
            "watch", "<uri>",
            "switchover", "<uri>",
            "proxy", "<uri> --port 6400",
            "sync", "--from <uri> --to TARGET",
            "verify", "--from <uri> --to TARGET",
            "cut-over", "--to <uri>",
            "backup", "--from <uri> --dir DIR",
            "restore", "DIR --to <uri>");

    private final CommandLine root;
    private final Map<String, String> given = new HashMap<>();
    private CommandLine command;

    /** A URI or HOST:PORT that was given in the regular way; empty if there is none. */
    private String typedUri = "";

    RedisCliHint(CommandLine anyCommand, List<String> args) {
        root = anyCommand.getCommandSpec().root().commandLine();
        command = root;
        int next = 0;
        while (next < args.size() && !args.get(next).equals("--")) {
            next += read(args.get(next), next + 1 < args.size() ? args.get(next + 1) : "");
        }
    }

    /** Returns the number of words that it has consumed. */
    private int read(String word, String following) {
        Map<String, CommandLine> subcommands = command.getSubcommands();
        Map<String, OptionSpec> options = command.getCommandSpec().optionsMap();
        OptionSpec option = options.get(word);
        CommandLine subcommand = subcommands.get(word);
        if (subcommand != null) {
            command = subcommand;
        } else if (word.matches("-h|--host") && isHost(following) && !subcommands.containsKey(following)) {
            given.put("-h", following);
            return 2;
        } else if (option != null && option.arity().min() > 0) {
            return 2;
        } else if (WITH_VALUE.contains(word)) {
            given.put(Map.of("--pass", "-a", "--port", "-p").getOrDefault(word, word), following);
            return 2;
        } else if (word.matches("(?s)-p\\d+|-a.+") && !options.containsKey("-" + word)) {
            given.put(word.substring(0, 2), word.substring(2));
        } else if (word.startsWith("-")) {
            given.put(word, "");
        } else if (DeploymentConverter.withScheme(word).contains("://")) {
            typedUri = DeploymentConverter.withScheme(word);
        }
        return 1;
    }

    private static boolean isHost(String word) {
        return !word.isEmpty() && !word.startsWith("-") && !word.contains("/");
    }

    /** Whether {@code -h} was meant as the host, and not as a request for help. */
    boolean hasHost() {
        return !given.getOrDefault("-h", "").isEmpty() && !given.containsKey("--help");
    }

    /** The lines of the usage error; empty if the arguments are not those of redis-cli, or the command takes no URI. */
    Optional<List<String>> lines() {
        String name = command.getParent() == null ? "status" : command.getCommandName();
        String arguments = ARGUMENTS.get(name);
        // Beside a URI, -p is rather a mistake for another option, such as --port of proxy.
        boolean hasAddress = hasHost() || (given.containsKey("-p") && typedUri.isEmpty());
        if (arguments == null || !(hasAddress || given.containsKey("-a") || given.containsKey("-u"))) {
            return Optional.empty();
        }
        String typed = given.getOrDefault("-u", typedUri);
        Matcher parts = URI.matcher(typed);
        boolean hasPassword = given.containsKey("-a") || typed.contains("@");
        String uri;
        if (hasAddress || typed.isEmpty()) {
            uri = uriFromOptions();
        } else if (parts.matches()) {
            uri = parts.group(1) + userInfo(parts.group(2) == null ? "" : parts.group(2)) + parts.group(4);
        } else {
            uri = "URI";
        }
        String program = root.getCommandName() + " " + name;
        return Optional.of(List.of(
                "lockstep: Expected a URI instead of the redis-cli options -h, -p, -a and -u. "
                        + (hasPassword ? "Set REDISCLI_AUTH to the password, and run:" : "Run:"),
                "  " + program + " " + arguments.replace("<uri>", uri.matches(".*[#\\[].*") ? "'" + uri + "'" : uri),
                "Try: " + program + " --help"));
    }

    private String uriFromOptions() {
        String host = hasHost() ? given.getOrDefault("-h", "") : "127.0.0.1";
        if (host.matches("\\p{XDigit}*:\\p{XDigit}*:[\\p{XDigit}:.]*")) {
            host = "[" + host + "]";
        }
        String port = given.getOrDefault("-p", "6379");
        String address = host.matches(HOST + ":" + PORT)
                ? host
                : (host.matches(HOST) ? host : "HOST") + ":" + (port.matches(PORT) ? port : "PORT");
        String scheme = given.containsKey("--tls") ? "rediss" : "redis";
        if (address.endsWith(":26379")) {
            return scheme + "-sentinel://" + address + "#MASTER_NAME";
        }
        String database = given.getOrDefault("-n", "");
        return scheme + (given.containsKey("-c") ? "-cluster" : "") + "://"
                + userInfo(given.getOrDefault("--user", "")) + address
                + (database.matches("\\d{1,5}") ? "/" + database : "");
    }

    /** A user whose password comes from the environment. */
    private static String userInfo(String user) {
        return user.matches("[\\w.-]+") ? user + ":@" : "";
    }
}
