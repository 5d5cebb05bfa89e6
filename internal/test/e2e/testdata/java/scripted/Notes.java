package scripted;

import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.errors.RetriableException;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;

/** Notes is a sink that notes its records in the journal. Some values make it use its context, the first time that they come. */
public class Notes extends SinkConnector {
    private Map<String, String> config;

    @Override public String version() { return "1.2"; }
    @Override public ConfigDef config() { return Script.KEYS; }
    @Override public Class<? extends Task> taskClass() { return NotesTask.class; }
    @Override public void start(Map<String, String> config) { this.config = config; }
    @Override public List<Map<String, String>> taskConfigs(int max) { return List.of(config); }
    @Override public void stop() {}

    public static class NotesTask extends SinkTask {
        private final Set<Object> seen = new HashSet<>();
        private Script script;
        private TopicPartition paused;
        private int emptyPuts;
        private Map<TopicPartition, OffsetAndMetadata> held;

        @Override public String version() { return "1.2"; }
        @Override public void start(Map<String, String> config) { script = new Script(config); }
        @Override public void close(Collection<TopicPartition> partitions) { script.note("close " + partitions); }
        @Override public void stop() { script.note("stop"); }

        @Override
        public void open(Collection<TopicPartition> partitions) {
            script.note("open " + partitions);
            if (script.config().containsKey("begin.at")) {
                partitions.forEach(partition -> context.offset(partition, Long.parseLong(script.config().get("begin.at"))));
            }
        }

        @Override
        public void put(Collection<SinkRecord> records) {
            if (seen.contains("swallowed")) {
                throw new IllegalStateException("an earlier put has failed");
            }
            if (records.isEmpty() && paused != null && ++emptyPuts == 4) {
                script.note("resume");
                context.resume(paused);
            }

            for (SinkRecord record : records) {
                if (record.value() instanceof String text && seen.add(text)) {
                    obey(text, record);
                }
                script.note(script.config().containsKey("describes") ? describe(record) : "put " + record.value());
            }
        }

        private void obey(String text, SinkRecord record) {
            TopicPartition partition = new TopicPartition(record.originalTopic(), record.originalKafkaPartition());
            switch (text) {
                case "bad" -> context.errantRecordReporter().report(record, new IllegalArgumentException("it is bad"));
                case "rewind" -> context.offset(partition, record.kafkaOffset() - 1);
                case "pause" -> context.pause(paused = partition);
                case "hold" -> held = Map.of(partition, new OffsetAndMetadata(record.kafkaOffset()));
                case "retry" -> {
                    context.timeout(10);
                    throw new RetriableException("not yet");
                }
                default -> {}
            }
        }

        private static String describe(SinkRecord record) {
            Object value = record.value();
            if (value instanceof Struct struct) {
                value = struct.schema().fields().stream().map(field -> {
                    Object part = struct.getWithoutDefault(field.name());
                    String text = part instanceof byte[] bytes ? java.util.Arrays.toString(bytes)
                        : part instanceof java.util.Date date ? "@" + date.getTime() : String.valueOf(part);
                    return field.name() + "=" + text + (part == null ? "" : ":" + part.getClass().getSimpleName());
                }).toList() + " " + struct.schema().version() + struct.schema().doc() + struct.schema().parameters();
            }

            StringBuilder headers = new StringBuilder();
            record.headers().forEach(header -> headers.append(" ").append(header.key()).append("=").append(header.value()));
            return record.topic() + "@" + record.kafkaOffset() + " " + record.timestamp() + " " + record.key() + " " + value + headers;
        }

        @Override
        public Map<TopicPartition, OffsetAndMetadata> preCommit(Map<TopicPartition, OffsetAndMetadata> current) {
            return held != null ? held : current;
        }
    }
}
