package scripted;

import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Date;
import org.apache.kafka.connect.data.Decimal;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaBuilder;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.data.Time;
import org.apache.kafka.connect.data.Timestamp;
import org.apache.kafka.connect.errors.RetriableException;
import org.apache.kafka.connect.source.ConnectorTransactionBoundaries;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** Numbers is a source of the numbers below count. When the file more.tasks exists, it asks for a second task. */
public class Numbers extends SourceConnector {
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    private Map<String, String> config;
    private volatile int taskCount = 1;

    @Override public String version() { return "1.2"; }
    @Override public ConfigDef config() { return Script.KEYS; }
    @Override public Class<? extends Task> taskClass() { return NumbersTask.class; }

    @Override
    public void stop() {
        timer.shutdown();
        LockSupport.parkNanos(100_000_000); // its process must wait for that
        new Script(config).note("connector stopped");
    }

    @Override
    public ConnectorTransactionBoundaries canDefineTransactionBoundaries(Map<String, String> config) {
        return ConnectorTransactionBoundaries.SUPPORTED;
    }

    @Override
    public boolean alterOffsets(Map<String, String> config, Map<Map<String, ?>, Map<String, ?>> offsets) {
        new Script(config).note("alterOffsets " + offsets);
        return true;
    }

    @Override
    public void start(Map<String, String> config) {
        this.config = config;
        timer.scheduleWithFixedDelay(() -> {
            if (taskCount == 1 && Files.exists(Path.of(config.getOrDefault("more.tasks", "/nowhere")))) {
                taskCount = 2;
                context.requestTaskReconfiguration();
            }
        }, 0, 50, TimeUnit.MILLISECONDS);
    }

    @Override
    public List<Map<String, String>> taskConfigs(int max) {
        List<Map<String, String>> tasks = new ArrayList<>();
        for (int i = 0; i < taskCount; i++) {
            tasks.add(new HashMap<>(config));
            tasks.get(i).put("part", String.valueOf(i));
        }
        return tasks;
    }

    public static class NumbersTask extends SourceTask {
        private static final Schema POINT = SchemaBuilder.struct().name("point").field("x", Schema.INT32_SCHEMA).optional().build();
        private static final Schema ALL = SchemaBuilder.struct().name("all").version(2).doc("All types.").parameter("b", "1").parameter("a", "2")
            .field("n", Schema.INT64_SCHEMA).field("i8", Schema.INT8_SCHEMA).field("i16", Schema.INT16_SCHEMA)
            .field("f32", Schema.FLOAT32_SCHEMA).field("f64", Schema.FLOAT64_SCHEMA).field("yes", Schema.BOOLEAN_SCHEMA)
            .field("text", Schema.STRING_SCHEMA).field("bytes", Schema.BYTES_SCHEMA).field("money", Decimal.schema(2))
            .field("day", Date.SCHEMA).field("time", Time.SCHEMA).field("at", Timestamp.SCHEMA)
            .field("unset", SchemaBuilder.string().optional().defaultValue("").build())
            .field("points", SchemaBuilder.array(POINT).build())
            .field("names", SchemaBuilder.map(Schema.INT32_SCHEMA, Schema.OPTIONAL_STRING_SCHEMA).build())
            .build();

        private Script script;
        private Map<String, Object> partition;
        private volatile long next;
        private boolean hasFailed;
        private long failedAt = System.nanoTime();

        @Override public String version() { return "1.2"; }

        @Override
        public void start(Map<String, String> config) {
            script = new Script(config);
            script.misbehave("in.start");
            partition = Map.of("part", Integer.valueOf(config.get("part")));
            next = committed();
            script.note("start " + config.get("part") + " at " + next);
            System.out.println("printed by the connector");
        }

        private long committed() {
            Map<String, Object> offset = context.offsetStorageReader().offset(partition);
            return offset == null ? 0 : (Long) offset.get("next");
        }

        @Override
        public List<SourceRecord> poll() {
            script.misbehave("in.poll");
            if (next == 1 && !hasFailed && script.config().containsKey("retries")) {
                hasFailed = true;
                throw new RetriableException("not yet");
            }
            if (script.config().containsKey("away")) { // as Debezium does while it waits for its next attempt
                if (System.nanoTime() - failedAt > 1_500_000_000L) {
                    failedAt = System.nanoTime();
                    throw new RetriableException("the database is away");
                }
                return List.of();
            }
            if (next >= Integer.parseInt(script.config().getOrDefault("count", "3"))) {
                return null;
            }

            SourceRecord record = record(next++);
            if (context.transactionContext() != null && next == 2) {
                context.transactionContext().abortTransaction(record);
            } else if (context.transactionContext() != null) {
                context.transactionContext().commitTransaction();
            }
            return List.of(record);
        }

        private SourceRecord record(long n) {
            Schema schema = Schema.INT64_SCHEMA;
            Object value = n;
            switch (script.config().getOrDefault("values", "")) {
                case "wrong" -> value = "text";
                case "all" -> {
                    schema = n == 0 ? ALL : null;
                    value = n == 0 ? all(n) : n == 1 ? Map.of("list", Arrays.asList(1, 2.5, "é", null, true)) : null;
                }
                default -> {}
            }

            SourceRecord record = new SourceRecord(partition, Map.of("next", n + 1), script.config().get("topic"), null,
                Schema.STRING_SCHEMA, "k" + n, schema, value, 1_700_000_000_000L + n);
            if (script.config().containsKey("values")) {
                record.headers().addInt("number", 7).addString("text", "é");
            }
            return record;
        }

        private static Struct all(long n) {
            return new Struct(ALL).put("n", Long.MIN_VALUE + n).put("i8", (byte) -128).put("i16", (short) 300)
                .put("f32", 1.5f).put("f64", -1e300).put("yes", true).put("text", "é😀")
                .put("bytes", ByteBuffer.wrap(new byte[] {0, -1, 2}))
                .put("money", new BigDecimal("-12345678901234567890.12"))
                .put("day", new java.util.Date(-86_400_000)).put("time", new java.util.Date(1234)).put("at", new java.util.Date(-5))
                .put("points", Arrays.asList(new Struct(POINT).put("x", 1), null))
                .put("names", Map.of(1, "one"));
        }

        @Override
        public void commitRecord(SourceRecord record, RecordMetadata metadata) {
            if (!script.config().containsKey("floods")) {
                script.note("commitRecord " + record.key() + " " + metadata);
            }
        }

        @Override
        public void commit() {
            script.note("commit " + (script.config().containsKey("floods") ? next : committed()));
        }

        @Override
        public void stop() {
            script.misbehave("in.stop");
            script.note("stop");
        }
    }
}
