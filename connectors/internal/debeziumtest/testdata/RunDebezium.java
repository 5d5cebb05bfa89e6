import com.fasterxml.jackson.databind.*;
import java.io.*;
import java.lang.reflect.Proxy;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.storage.OffsetStorageReader;

/**
 * Runs tasks of Debezium, one after the other. A line of input with a configuration and an offset in JSON starts a task,
 * and the next line stops it. Each line of output is a message as process.go declares it.
 */
public class RunDebezium {
    static final ObjectMapper json = new ObjectMapper().enable(DeserializationFeature.USE_LONG_FOR_INTS);
    static final BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    static final PrintStream out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
    static final Map<Schema, Integer> schemaNumbers = new IdentityHashMap<>();

    @SuppressWarnings("unchecked")
    public static void main(String[] args) throws Exception {
        System.setOut(System.err);
        ProcessHandle.current().parent().get().onExit().thenRun(() -> System.exit(1));

        for (String line; (line = in.readLine()) != null; ) {
            try {
                var command = json.readValue(line, Map.class);
                run((Map<String, String>) command.get("config"), (Map<String, Object>) command.get("offset"));
            } catch (Exception e) {
                var trace = new StringWriter();
                e.printStackTrace(new PrintWriter(trace));
                print(Map.of("error", trace.toString()));
            }

            in.readLine();
            schemaNumbers.clear();
            print(Map.of("isStopped", true));
        }
        System.exit(0);
    }

    static void run(Map<String, String> config, Map<String, Object> offset) throws Exception {
        var task = (SourceTask) Class.forName(config.get("connector.class") + "Task").getConstructor().newInstance();
        var field = config.get("connector.class").contains("MongoDb") ? "server_id" : "server";
        var offsets = offset == null ? Map.of() : Map.of(Map.of(field, config.get("topic.prefix")), offset);
        var reader = stub(OffsetStorageReader.class, Map.of("offsets", offsets));
        task.initialize(stub(SourceTaskContext.class, Map.of("offsetStorageReader", reader, "configs", config)));

        try {
            task.start(config);
            while (!in.ready()) {
                for (var record : Objects.requireNonNullElse(task.poll(), List.<SourceRecord>of())) {
                    printRecord(record);
                }
            }
        } finally {
            task.stop();
        }
    }

    /** Returns an object whose methods return fixed results. */
    static <T> T stub(Class<T> type, Map<String, Object> results) {
        return type.cast(Proxy.newProxyInstance(
                type.getClassLoader(), new Class<?>[] {type}, (self, method, args) -> results.get(method.getName())));
    }

    static void print(Object message) throws IOException {
        out.println(json.writeValueAsString(message));
        out.flush();
    }

    static void printRecord(SourceRecord record) throws IOException {
        var headers = new HashMap<String, Object>();
        for (var header : record.headers()) {
            headers.put(header.key(), Map.of(
                    "schema", describeSchema(header.schema()),
                    "value", describeValue(header.schema(), header.value())));
        }

        var described = new HashMap<String, Object>();
        described.put("topic", record.topic());
        described.put("key", describeValue(record.keySchema(), record.key()));
        described.put("value", describeValue(record.valueSchema(), record.value()));
        described.put("headers", headers);

        print(Map.of(
                "record", described,
                "keySchema", announce(record.keySchema()),
                "valueSchema", announce(record.valueSchema()),
                "offset", new TreeMap<>(record.sourceOffset())));
    }

    /** Returns the number of a schema, which is 0 for none. A new schema is printed first. */
    static int announce(Schema schema) throws IOException {
        if (schema != null && schemaNumbers.putIfAbsent(schema, schemaNumbers.size() + 1) == null) {
            print(Map.of("schema", describeSchema(schema)));
        }
        return schemaNumbers.getOrDefault(schema, 0);
    }

    /** Does the same as describeSchema in record.go. */
    static Object describeSchema(Schema schema) {
        var described = new HashMap<String, Object>();
        described.put("type", schema.type().getName());
        described.put("optional", schema.isOptional());
        described.put("name", Objects.toString(schema.name(), ""));
        described.put("version", Objects.toString(schema.version(), "0"));
        described.put("doc", Objects.toString(schema.doc(), ""));
        described.put("default", describeValue(schema, schema.defaultValue()));
        Map<String, String> parameters = Objects.requireNonNullElse(schema.parameters(), Map.of());
        described.put("parameters", parameters);
        described.put("parameterOrder", String.join(",", parameters.keySet()));

        if (schema.type() == Schema.Type.MAP) {
            described.put("keys", describeSchema(schema.keySchema()));
        }
        if (schema.type() == Schema.Type.ARRAY || schema.type() == Schema.Type.MAP) {
            described.put("items", describeSchema(schema.valueSchema()));
        }
        if (schema.type() == Schema.Type.STRUCT) {
            var fields = new LinkedHashMap<String, Object>();
            schema.fields().forEach(field -> fields.put(field.name(), describeSchema(field.schema())));
            described.put("fields", fields);
            described.put("order", String.join(",", fields.keySet()));
        }
        return described;
    }

    /** Does the same as describeValue in record.go. */
    static Object describeValue(Schema schema, Object value) {
        if (value instanceof Struct struct) {
            var fields = new HashMap<String, Object>();
            for (var field : schema.fields()) {
                fields.put(field.name(), describeValue(field.schema(), struct.getWithoutDefault(field.name())));
            }
            return fields;
        }
        if (value instanceof List<?> list) {
            return list.stream().map(item -> describeValue(schema.valueSchema(), item)).toList();
        }
        if (value instanceof Map<?, ?> map) {
            var entries = new HashMap<String, Object>();
            map.forEach((key, item) -> entries.put(key.toString(), describeValue(schema.valueSchema(), item)));
            return entries;
        }

        if (value instanceof BigDecimal decimal) {
            value = Decimal.fromLogical(schema, decimal);
        } else if (value instanceof ByteBuffer buffer) {
            value = org.apache.kafka.common.utils.Utils.toArray(buffer);
        } else if (value instanceof java.util.Date date) {
            value = schema.name().endsWith(".Date") ? date.getTime() / 86_400_000 : date.getTime();
        }

        if (value instanceof byte[] bytes) {
            return "0x" + HexFormat.of().formatHex(bytes);
        }
        if (value instanceof Float || value instanceof Double) {
            return ((Number) value).doubleValue();
        }
        return value instanceof Number ? value.toString() : value;
    }
}
