package dev.lockstep.readthrough.internal.follow.mysql;

import com.github.luben.zstd.ZstdInputStream;
import com.github.shyiko.mysql.binlog.event.Event;
import com.github.shyiko.mysql.binlog.event.EventData;
import com.github.shyiko.mysql.binlog.event.EventType;
import com.github.shyiko.mysql.binlog.event.LRUCache;
import com.github.shyiko.mysql.binlog.event.TableMapEventData;
import com.github.shyiko.mysql.binlog.event.TransactionPayloadEventData;
import com.github.shyiko.mysql.binlog.event.deserialization.DeleteRowsEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.EventDataDeserializationException;
import com.github.shyiko.mysql.binlog.event.deserialization.EventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.EventDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.EventHeaderV4Deserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.FormatDescriptionEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.NullEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.QueryEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.TableMapEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.UpdateRowsEventDataDeserializer;
import com.github.shyiko.mysql.binlog.event.deserialization.WriteRowsEventDataDeserializer;
import com.github.shyiko.mysql.binlog.io.ByteArrayInputStream;
import com.github.shyiko.mysql.binlog.network.ServerException;
import com.github.shyiko.mysql.binlog.network.protocol.ErrorPacket;
import dev.lockstep.readthrough.internal.follow.log.ClearCause;
import dev.lockstep.readthrough.internal.follow.log.LogGapException;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Replaces the read loop of the binlog library, and passes each decoded event to a listener. It holds one event in memory at a time, also
 * within a compressed transaction. It skips the rows of unrelated tables, to save work and avoid failures on unknown column types.
 */
@SuppressWarnings("rawtypes") // as the library has it
final class BinlogDecoder extends EventDeserializer {
    private static final int TABLE_ID_BYTES = 6;
    private static final int ERROR_PACKET = 0xff;
    private static final int EOF_PACKET = 0xfe;

    private final BinlogEventHandler handler;
    private final Consumer<Event> listener;
    private final Consumer<Throwable> onFailure;

    /**
     * @param handler says which tables matter
     * @param onFailure receives the reason why the stream has ended
     */
    BinlogDecoder(BinlogEventHandler handler, Consumer<Event> listener, Consumer<Throwable> onFailure) {
        // The superclass keeps these maps, and so also sees the entries that are added after its constructor.
        Map<Long, TableMapEventData> tables = new LRUCache<>(100, 0.75f, 10_000);
        Map<EventType, EventDataDeserializer> deserializers = new EnumMap<>(EventType.class);
        deserializers.put(EventType.FORMAT_DESCRIPTION, new FormatDescriptionEventDataDeserializer());
        deserializers.put(EventType.QUERY, new QueryEventDataDeserializer());
        deserializers.put(EventType.TABLE_MAP, new TableMapEventDataDeserializer());
        super(new EventHeaderV4Deserializer(), new NullEventDataDeserializer(), deserializers, tables);
        this.handler = handler;
        this.listener = listener;
        this.onFailure = onFailure;
        for (boolean extended : new boolean[] {false, true}) {
            deserializers.put(
                    extended ? EventType.EXT_WRITE_ROWS : EventType.WRITE_ROWS,
                    new WriteRowsEventDataDeserializer(tables).setMayContainExtraInformation(extended));
            deserializers.put(
                    extended ? EventType.EXT_UPDATE_ROWS : EventType.UPDATE_ROWS,
                    new UpdateRowsEventDataDeserializer(tables).setMayContainExtraInformation(extended));
            deserializers.put(
                    extended ? EventType.EXT_DELETE_ROWS : EventType.DELETE_ROWS,
                    new DeleteRowsEventDataDeserializer(tables).setMayContainExtraInformation(extended));
        }
        setCompatibilityMode(CompatibilityMode.CHAR_AND_BINARY_AS_BYTE_ARRAY);
        // That call configures only the library's own decoders, so they are wrapped after it.
        deserializers.replaceAll(
                (type, delegate) -> EventType.isRowMutation(type) ? in -> decodeRows(in, delegate) : delegate);
        deserializers.put(EventType.TABLE_MAP, this::decodeTableMap);
        deserializers.put(EventType.TRANSACTION_PAYLOAD, this::decodeTransaction);
    }

    /**
     * Called by the library for the first event, and reads all further ones too. The library's own loop would copy an event of more than 16 MB
     * into one array, and would skip an event that it cannot decode.
     */
    @Override
    public Event nextEvent(ByteArrayInputStream connection) throws IOException {
        try {
            deliver(connection);
            while (connection.peek() >= 0) {
                try (ByteArrayInputStream packet = new ByteArrayInputStream(new PacketInputStream(connection))) {
                    int marker = packet.read();
                    if (marker == ERROR_PACKET) {
                        ErrorPacket error = new ErrorPacket(packet.readAllBytes());
                        throw new ServerException(error.getErrorMessage(), error.getErrorCode(), error.getSqlState());
                    }
                    if (marker == EOF_PACKET) {
                        break;
                    }
                    deliver(packet);
                }
            }
        } catch (EventDataDeserializationException | RuntimeException e) {
            Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
            boolean isDisconnect = cause instanceof EOFException || cause instanceof SocketException;
            onFailure.accept(
                    isDisconnect
                            ? cause
                            : new LogGapException(
                                    ClearCause.NO_KEYS,
                                    "the binlog contains an unreadable event (" + reasonOf(cause) + ")"));
        } catch (IOException e) {
            onFailure.accept(e);
        }
        throw new EOFException("the connection was closed"); // ends the library's loop
    }

    private static String reasonOf(Throwable cause) {
        return cause instanceof IOException && cause.getMessage() != null ? cause.getMessage() : cause.toString();
    }

    private void deliver(ByteArrayInputStream in) throws IOException {
        listener.accept(super.nextEvent(in));
    }

    /** For an unrelated table, decodes only the ID and the name. */
    private EventData decodeTableMap(ByteArrayInputStream in) throws IOException {
        byte[] event = in.read(in.available());
        ByteArrayInputStream head = new ByteArrayInputStream(event);
        TableMapEventData table = new TableMapEventData();
        table.setTableId(head.readLong(TABLE_ID_BYTES));
        head.read(3); // two bytes of flags, and the length of the schema's name
        table.setDatabase(head.readZeroTerminatedString());
        head.read(1); // the length of the table's name
        table.setTable(head.readZeroTerminatedString());
        if (!handler.needsRows(table)) {
            return table;
        }
        try {
            return new TableMapEventDataDeserializer().deserialize(new ByteArrayInputStream(event));
        } catch (RuntimeException e) {
            throw new IOException(
                    "the table " + table.getTable() + " has a column type that the binlog library does not support,"
                            + " such as COMPRESSED",
                    e);
        }
    }

    private @Nullable EventData decodeRows(ByteArrayInputStream in, EventDataDeserializer<?> delegate)
            throws IOException {
        byte[] tableId = in.read(TABLE_ID_BYTES);
        if (!handler.needsRows(new ByteArrayInputStream(tableId).readLong(TABLE_ID_BYTES))) {
            return null;
        }
        // The library's decoder expects the whole event, so put the table ID back in front of the rest.
        byte[] event = Arrays.copyOf(tableId, TABLE_ID_BYTES + in.available());
        in.fill(event, TABLE_ID_BYTES, event.length - TABLE_ID_BYTES);
        return delegate.deserialize(new ByteArrayInputStream(event));
    }

    /** Delivers the events of a compressed transaction as they are decompressed, and returns an empty payload. */
    private EventData decodeTransaction(ByteArrayInputStream in) throws IOException {
        // Skip the header's fields, each a type, a length and a value, up to type 0. The algorithm is always Zstandard.
        while (in.readPackedInteger() != 0) {
            in.read(in.readPackedInteger());
        }
        // The inner events have no checksums. A new decoder expects none, since it has seen no format description.
        BinlogDecoder withoutChecksums = new BinlogDecoder(handler, listener, onFailure);
        try (ByteArrayInputStream events = new ByteArrayInputStream(Zstandard.decompress(in))) {
            while (events.peek() >= 0) {
                withoutChecksums.deliver(events);
            }
        }
        TransactionPayloadEventData empty = new TransactionPayloadEventData();
        empty.setUncompressedEvents(new ArrayList<>());
        return empty;
    }

    /** A class of its own, so that zstd-jni is needed only if the server compresses. */
    private static final class Zstandard {
        static InputStream decompress(InputStream in) throws IOException {
            return new BufferedInputStream(new ZstdInputStream(new FilterInputStream(in) {
                @Override
                public void close() {} // the connection stays open
            }));
        }
    }
}
