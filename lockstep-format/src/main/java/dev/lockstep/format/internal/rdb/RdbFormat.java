package dev.lockstep.format.internal.rdb;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.KeyText;
import dev.lockstep.topology.internal.Plural;
import dev.lockstep.topology.internal.ServerVersion;
import org.jspecify.annotations.Nullable;

/**
 * The RDB version in which a server writes snapshots and DUMP payloads. Redis counts up from 1, and Valkey's own versions begin at 80. A
 * server reads all older versions of the same product.
 *
 * @param backlenForm how a target wants the length fields of listpack entries, on which releases disagree; unused for a source
 */
public record RdbFormat(int version, BacklenForm backlenForm) {

    private static final int FIRST_VALKEY_VERSION = 80;
    /** The latest version that both Redis and Valkey read. Valkey refuses later versions of Redis. */
    private static final int LAST_COMMON = 11;

    public static final RdbFormat REDIS_7 = new RdbFormat(10);
    public static final RdbFormat REDIS_8_6 = new RdbFormat(13);
    public static final RdbFormat REDIS_8_8 = new RdbFormat(14);
    static final RdbFormat REDIS_8_12 = new RdbFormat(17);
    /** The length of a snapshot's header, such as {@code REDIS0011}. */
    static final int MAGIC_BYTES = 9;

    public RdbFormat(int version) {
        this(version, BacklenForm.WIDE);
    }

    /**
     * Reads the first bytes of a snapshot.
     *
     * @throws OperatorNeededException if it is not a snapshot, or one of a form that is not known
     */
    public static RdbFormat ofMagic(byte[] data, int from) {
        String magic = new String(data, from, MAGIC_BYTES, ISO_8859_1);
        if (magic.startsWith("VCS")) {
            throw new OperatorNeededException(
                    "The snapshot uses the compressed format of Valkey 9.2 or later (header 'VCS'), which Lockstep cannot"
                            + " read. Disable whole-file snapshot compression on the server, and take a new snapshot.");
        }
        if (!magic.matches("REDIS[0-9]{4}|VALKEY[0-9]{3}")) {
            String detail = " begins with '" + KeyText.excerpt(magic.getBytes(ISO_8859_1))
                    + "'; expected REDIS or VALKEY and a version.";
            throw new OperatorNeededException(
                    "The snapshot" + detail + " The received data is not an RDB snapshot: check the source's address.",
                    "the snapshot" + detail,
                    null);
        }
        int version = Integer.parseInt(magic.replaceAll("[A-Z]", ""));
        // A later version may hold only known types. If not, the copy stops at the unknown type, and names it.
        boolean isValid = magic.startsWith("R")
                ? version >= 1 && version < FIRST_VALKEY_VERSION
                : version >= FIRST_VALKEY_VERSION;
        if (!isValid) {
            throw new OperatorNeededException("Unsupported RDB version " + magic
                    + "; expected REDIS0001 to REDIS0079, or VALKEY080 and later. Nothing was copied from"
                    + " this snapshot");
        }
        return new RdbFormat(version);
    }

    /** A server's version, from the footer of any of its payloads. {@code FUNCTION DUMP} returns one even without functions. */
    public static RdbFormat ofPayload(byte[] payload) {
        int footerOffset = payload.length - RestorePayload.FOOTER_BYTES;
        if (footerOffset < 0) {
            throw new OperatorNeededException("A DUMP payload of " + Plural.of(payload.length, "byte")
                    + " is too short to contain the " + RestorePayload.FOOTER_BYTES
                    + "-byte version and checksum footer");
        }
        return new RdbFormat((payload[footerOffset] & 0xff) | (payload[footerOffset + 1] & 0xff) << 8);
    }

    /** Returns the RDB version of Redis 5 and 6, where it cannot be queried with FUNCTION DUMP; null for other servers. */
    public static @Nullable RdbFormat before7(ServerVersion server) {
        return server.atLeast(5, 0) && !server.atLeast(7, 0) ? new RdbFormat(9) : null;
    }

    boolean isValkey() {
        return version >= FIRST_VALKEY_VERSION;
    }

    /** Whether a server that writes this version knows the types that another version introduced. */
    public boolean supports(RdbFormat since) {
        if (isValkey() == since.isValkey()) {
            return since.version <= version;
        }
        return isValkey() && since.version <= LAST_COMMON;
    }

    /**
     * Whether a snapshot of this version may contain the types that {@code since} introduced. Unlike {@link #supports}, it allows for
     * pre-release builds of Redis 8.12, which wrote the types of version 17 under version 16.
     */
    boolean mayContain(RdbFormat since) {
        return supports(since) || (version == REDIS_8_12.version - 1 && since.equals(REDIS_8_12));
    }

    String describe() {
        return releases() + " (RDB version " + version + ")";
    }

    /** The releases that write this version, for messages. */
    String releases() {
        return firstRelease()
                + switch (version) {
                    case 9 -> " or 6";
                    case 11 -> " or Valkey 7.2 to 8.1";
                    case 12 -> " to 8.4";
                    case 80 -> " or 9.1";
                    default -> "";
                };
    }

    String firstRelease() {
        return switch (version) {
            case 7 -> "Redis 3.2";
            case 8 -> "Redis 4";
            case 9 -> "Redis 5";
            case 10 -> "Redis 7.0";
            case 11 -> "Redis 7.2";
            case 12 -> "Redis 7.4";
            case 13 -> "Redis 8.6";
            case 14 -> "Redis 8.8";
            case 15 -> "Redis 8.10";
            case 16, 17 -> "Redis 8.12";
            case 80 -> "Valkey 9.0";
            case 81 -> "Valkey 9.2";
            case 82 -> "Valkey 10";
            default -> {
                String newer = isValkey() ? "Valkey newer than 10" : "Redis newer than 8.12";
                yield version < 7 ? "Redis older than 3.2" : newer;
            }
        };
    }
}
