package scripted;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.ConnectorTransactionBoundaries;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/**
 * Bulk is a source that returns count records in one poll, and ends no transaction. All records have the same value of
 * value.bytes, so they take little heap. Groups of offset.group records share the offset that follows their last one.
 */
public class Bulk extends SourceConnector {
    private Map<String, String> config;

    @Override public String version() { return "1.0"; }
    @Override public ConfigDef config() { return Script.KEYS; }
    @Override public Class<? extends Task> taskClass() { return BulkTask.class; }
    @Override public void start(Map<String, String> config) { this.config = config; }
    @Override public List<Map<String, String>> taskConfigs(int max) { return List.of(config); }
    @Override public void stop() {}

    @Override
    public ConnectorTransactionBoundaries canDefineTransactionBoundaries(Map<String, String> config) {
        return ConnectorTransactionBoundaries.SUPPORTED;
    }

    public static class BulkTask extends SourceTask {
        private Map<String, String> config;
        private boolean hasPolled;

        @Override public String version() { return "1.0"; }
        @Override public void start(Map<String, String> config) { this.config = config; }
        @Override public void stop() {}

        private int number(String key) {
            return Integer.parseInt(config.getOrDefault(key, "1"));
        }

        @Override
        public List<SourceRecord> poll() {
            if (hasPolled) {
                return null;
            }
            hasPolled = true;

            String value = "v".repeat(number("value.bytes"));
            int group = number("offset.group");
            List<SourceRecord> records = new ArrayList<>();
            for (int i = 0; i < number("count"); i++) {
                Map<String, Integer> offset = Map.of("next", (i / group + 1) * group);
                records.add(new SourceRecord(Map.of("part", 0), offset, config.get("topic"), Schema.STRING_SCHEMA, value));
            }
            return records;
        }
    }
}
