import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaBuilder;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** Repeat returns the same records of ten fields in each poll. It costs nothing itself, so its process shows what its host costs. */
public class Repeat extends SourceConnector {
    private Map<String, String> config;

    @Override public String version() { return "1"; }
    @Override public ConfigDef config() { return new ConfigDef(); }
    @Override public Class<? extends Task> taskClass() { return RepeatTask.class; }
    @Override public void start(Map<String, String> config) { this.config = config; }
    @Override public List<Map<String, String>> taskConfigs(int max) { return List.of(config); }
    @Override public void stop() {}

    public static class RepeatTask extends SourceTask {
        private final List<SourceRecord> records = new ArrayList<>();
        private long left;

        @Override public String version() { return "1"; }
        @Override public void commitRecord(SourceRecord record, RecordMetadata metadata) {}
        @Override public void stop() {}

        @Override
        public void start(Map<String, String> config) {
            SchemaBuilder builder = SchemaBuilder.struct().name("row");
            for (int i = 0; i < 5; i++) {
                builder.field("number" + i, Schema.INT64_SCHEMA).field("text" + i, Schema.OPTIONAL_STRING_SCHEMA);
            }
            Schema schema = builder.build();

            for (long n = 0; n < 1000; n++) {
                Struct row = new Struct(schema);
                for (int i = 0; i < 5; i++) {
                    row.put("number" + i, n * 1000 + i).put("text" + i, "some text " + n);
                }
                records.add(new SourceRecord(Map.of("table", "t"), Map.of("n", n), config.get("topic"), schema, row));
            }
            left = Long.parseLong(config.get("count"));
        }

        @Override
        public List<SourceRecord> poll() {
            left -= records.size();
            return left >= 0 ? records : null;
        }
    }
}
