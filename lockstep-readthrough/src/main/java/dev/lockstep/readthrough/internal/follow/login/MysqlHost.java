package dev.lockstep.readthrough.internal.follow.login;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One host of a MySQL or MariaDB URL: {@code db:3306}, {@code (host=db,port=3306)} or {@code address=(host=db)(port=3306)}.
 *
 * @param name without the brackets of an IPv6 address
 * @param options those that apply to this host alone, by their names in lower case
 */
public record MysqlHost(String name, int port, Map<String, String> options) {

    private static final int DEFAULT_PORT = 3306;

    private static final Pattern COMMA_OUTSIDE_PARENTHESES = Pattern.compile(",(?![^(]*\\))");
    private static final Pattern PLAIN = Pattern.compile("(?:.*@)?(\\[[^]]+]|[^:()]+)(?::(\\d+))?");
    private static final Pattern OPTION = Pattern.compile("[(,]\\s*([\\w.-]+)\\s*=([^,()]*)");

    /** Omits entries that name no TCP address, such as a Unix socket. */
    public static List<MysqlHost> allOf(String url) {
        List<MysqlHost> hosts = new ArrayList<>();
        for (String entry : COMMA_OUTSIDE_PARENTHESES.split(url.replaceFirst("(?s)^[^/]*//([^/?]*).*", "$1"), -1)) {
            Map<String, String> options = new TreeMap<>();
            Matcher plain = PLAIN.matcher(entry);
            if (plain.matches()) {
                options.put("host", plain.group(1));
                options.put("port", plain.group(2) == null ? "" : plain.group(2));
            } else {
                OPTION.matcher(entry)
                        .results()
                        .forEach(option -> options.put(
                                option.group(1).toLowerCase(Locale.ROOT),
                                option.group(2).strip()));
            }
            String name = options.get("host");
            String port = options.getOrDefault("port", "");
            if (name != null) {
                hosts.add(new MysqlHost(
                        name.replaceAll("^\\[|]$", ""),
                        port.matches("\\d{1,5}") ? Integer.parseInt(port) : DEFAULT_PORT,
                        options));
            }
        }
        return hosts;
    }

    /** Without the options, which may hold a password. */
    @Override
    public String toString() {
        return (name.contains(":") ? "[" + name + "]" : name) + ":" + port;
    }
}
