package io.penstock.host;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.connect.data.ConnectSchema;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.errors.DataException;
import org.apache.kafka.connect.header.Header;
import org.apache.kafka.connect.source.SourceRecord;

/** RowWriter writes the records of a source task as rows, and gives their schemas and routes ids. */
final class RowWriter {
    /** Some connectors make a new schema for each record. */
    private static final int MAX_CACHED_SCHEMAS = 4096;

    /** The next rows will probably be as large as the last ones, but a single large record says little. */
    private static final int MAX_FIRST_CAPACITY = 4 << 20;

    private record Known(int id, Codec codec) {}

    private record Route(String topic, Integer partition, int keySchema, int valueSchema) {
        boolean isOf(SourceRecord record, int key, int value) {
            return keySchema == key && valueSchema == value && topic.equals(record.topic())
                && Objects.equals(partition, record.kafkaPartition());
        }
    }

    private static final Known NO_SCHEMA = new Known(0, null);

    private final Map<Schema, Known> schemasByIdentity = new IdentityHashMap<>();
    private final Map<Object, Integer> schemaIds = new HashMap<>(); // by their form in JSON
    private final Map<Route, Integer> routeIds = new HashMap<>();
    private Route lastRoute;
    private int lastRouteId;

    private final Output row = new Output(1024);
    private final Output value = new Output(1024);

    // What take returns:
    private Output rows = new Output(1024);
    private int count;
    private List<Object> newSchemas = new ArrayList<>();
    private List<Object> newRoutes = new ArrayList<>();

    int count() {
        return count;
    }

    int size() {
        return rows.size();
    }

    /** Adds a row. After an exception the rows are as they were. */
    void add(SourceRecord record) {
        if (record.topic() == null) {
            throw new DataException("the connector has made a record without a topic");
        }

        try {
            Known keySchema = find(record.keySchema(), record.key());
            Known valueSchema = find(record.valueSchema(), record.value());
            row.clear();
            row.writeUnsigned(routeId(record, keySchema.id, valueSchema.id));
            row.writeSigned(record.timestamp() == null ? -1 : record.timestamp());
            row.writeUnsigned(0); // only consumed records have an offset
            writeBlob(keySchema, record.key());
            writeBlob(valueSchema, record.value());
            writeHeaders(record);
        } catch (DataException e) {
            throw new DataException("the connector has made a wrong record for topic " + record.topic() + " at offset "
                + record.sourceOffset() + ": " + e.getMessage());
        }

        rows.writeUnsigned(row.size());
        rows.write(row.array(), row.size());
        count++;
    }

    private void writeHeaders(SourceRecord record) {
        row.writeUnsigned(record.headers().size());
        if (record.headers().isEmpty()) {
            return;
        }

        for (Header header : record.headers()) {
            byte[] name = header.key().getBytes(StandardCharsets.UTF_8);
            Known schema = find(header.schema(), header.value());
            row.writeBlob(name, name.length);
            row.writeUnsigned(schema.id);
            writeBlob(schema, header.value());
        }
    }

    private void writeBlob(Known schema, Object content) {
        if (content == null) {
            row.writeUnsigned(0);
        } else if (schema == NO_SCHEMA) {
            byte[] json = Json.toBytes(content);
            row.writeBlob(json, json.length);
        } else {
            value.clear();
            schema.codec.writeWhole(value, content);
            row.writeBlob(value.array(), value.size());
        }
    }

    /** Returns the schema with which a value is written. Bytes and structs get one, since JSON would lose their types. */
    private Known find(Schema schema, Object content) {
        if (schema == null && content instanceof Struct struct) {
            schema = struct.schema();
        } else if (schema == null && (content instanceof byte[] || content instanceof ByteBuffer)) {
            schema = Schema.OPTIONAL_BYTES_SCHEMA;
        }
        if (schema == null) {
            return NO_SCHEMA;
        }

        Known known = schemasByIdentity.get(schema);
        return known != null ? known : addSchema(schema);
    }

    private Known addSchema(Schema schema) {
        Codec codec = new Codec(schema); // it refuses a schema that contains itself
        Map<String, Object> json = Schemas.toJson(schema);
        Integer id = schemaIds.get(json);
        if (id == null) {
            id = schemaIds.size() + 1;
            schemaIds.put(json, id);
            newSchemas.add(Map.of("id", id, "schema", json));
        }

        Known known = new Known(id, codec);
        if (schemasByIdentity.size() >= MAX_CACHED_SCHEMAS) {
            schemasByIdentity.clear();
        }
        if (schema instanceof ConnectSchema) { // a builder may still change
            schemasByIdentity.put(schema, known);
        }
        return known;
    }

    private int routeId(SourceRecord record, int keySchema, int valueSchema) {
        if (lastRoute != null && lastRoute.isOf(record, keySchema, valueSchema)) {
            return lastRouteId;
        }

        lastRoute = new Route(record.topic(), record.kafkaPartition(), keySchema, valueSchema);
        lastRouteId = routeIds.computeIfAbsent(lastRoute, route -> {
            int id = routeIds.size() + 1;
            int partition = route.partition == null ? -1 : route.partition;
            newRoutes.add(Map.of("id", id, "topic", route.topic, "partition", partition, "key", keySchema, "value", valueSchema));
            return id;
        });
        return lastRouteId;
    }

    /** Returns the rows, with marks and with what has to be announced, and begins anew. */
    Reply take(List<Object> marks) {
        Reply reply = new Reply(Map.of("schemas", newSchemas, "routes", newRoutes, "count", count, "marks", marks), rows);
        rows = new Output(Math.max(Math.min(rows.size(), MAX_FIRST_CAPACITY), 1024));
        count = 0;
        newSchemas = new ArrayList<>();
        newRoutes = new ArrayList<>();
        return reply;
    }
}
