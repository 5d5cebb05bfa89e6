import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.PrintStream;
import java.util.*;
import java.util.concurrent.Callable;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.header.ConnectHeaders;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.*;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

// Oracle reads a list of cases as JSON, runs them with the classes of Kafka and Debezium, and prints the results.
// The types are those of oracle_test.go. A result that JsonConverter can't write counts as failed.
@SuppressWarnings({"rawtypes", "unchecked"})
public class Oracle {
    public record Request(Map<String, String> Chain, ConverterCase Converter, JavaRecord Record, byte[] Bytes) {}
    public record ConverterCase(String Action, String Class, Map<String, String> Config) {}
    public record JavaHeader(String Name, byte[] Value) {}
    public record JavaRecord(
        String Topic, Integer Partition, Long Millis, long Offset, byte[] Key, byte[] Value, List<JavaHeader> Headers) {}

    record Step(Transformation transform, Predicate predicate, boolean isNegated) {}

    static final String TOPIC = "shop.orders";
    static final JsonConverter ENVELOPES = new JsonConverter();

    public static void main(String[] args) throws Exception {
        PrintStream out = System.out;
        System.setOut(System.err); // for what the classes log
        Locale.setDefault(Locale.US);
        TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
        System.setProperty("polyglot.engine.WarnInterpreterOnly", "false");
        ENVELOPES.configure(Map.of("replace.null.with.default", "false"), false);

        ObjectMapper json = new ObjectMapper();
        List<Map> responses = new ArrayList<>();
        for (Request request : json.readValue(System.in, Request[].class)) {
            responses.add(answer(request));
        }
        json.writeValue(out, responses);
    }

    static Map answer(Request request) throws Exception {
        ConnectRecord input = request.Record == null ? null : decode(request.Record);

        String outcome = "refused";
        try {
            Callable<Map> run = request.Chain != null ? chain(request.Chain, input) : converter(request, input);
            outcome = "failed";
            return run.call();
        } catch (RuntimeException e) {
            return Map.of("Outcome", outcome);
        }
    }

    static Callable<Map> chain(Map<String, String> config, ConnectRecord input) throws Exception {
        List<Step> steps = new ArrayList<>();
        for (String alias : config.get("transforms").split(",")) {
            Map<String, String> keys = keysUnder(config, "transforms." + alias + ".");
            Transformation transform = create(keys.get("type"));
            transform.configure(keys);

            Predicate predicate = null;
            if (keys.containsKey("predicate")) {
                Map<String, String> predicateKeys = keysUnder(config, "predicates." + keys.get("predicate") + ".");
                predicate = create(predicateKeys.get("type"));
                predicate.configure(predicateKeys);
            }
            steps.add(new Step(transform, predicate, Boolean.parseBoolean(keys.get("negate"))));
        }

        return () -> {
            ConnectRecord record = input;
            for (Step step : steps) {
                if (step.predicate == null || step.predicate.test(record) != step.isNegated) {
                    record = step.transform.apply(record);
                }
                if (record == null) {
                    return Map.of("Outcome", "dropped");
                }
            }
            return Map.of("Record", encode(record));
        };
    }

    static Callable<Map> converter(Request request, ConnectRecord input) throws Exception {
        ConverterCase c = request.Converter;
        if (c.Action.endsWith("header")) {
            HeaderConverter converter = create(c.Class);
            c.Config.put("converter.type", "header");
            converter.configure(c.Config);
            return () -> input == null
                ? read(converter.toConnectHeader(TOPIC, "h", request.Bytes))
                : written(converter.fromConnectHeader(TOPIC, "h", input.valueSchema(), input.value()));
        }

        Converter converter = create(c.Class);
        converter.configure(c.Config, false);
        return () -> input == null
            ? read(converter.toConnectData(TOPIC, request.Bytes))
            : written(converter.fromConnectData(TOPIC, input.valueSchema(), input.value()));
    }

    static Map read(SchemaAndValue v) {
        return Collections.singletonMap("Value", encode(v.schema(), v.value()));
    }

    static Map written(byte[] data) {
        return Collections.singletonMap("Bytes", data);
    }

    static <T> T create(String name) throws Exception {
        return (T) Class.forName(name).getConstructor().newInstance();
    }

    static Map<String, String> keysUnder(Map<String, String> config, String prefix) {
        Map<String, String> keys = new HashMap<>();
        config.forEach((key, value) -> {
            if (key.startsWith(prefix)) {
                keys.put(key.substring(prefix.length()), value);
            }
        });
        return keys;
    }

    static ConnectRecord decode(JavaRecord r) {
        SchemaAndValue key = ENVELOPES.toConnectData(TOPIC, r.Key), value = ENVELOPES.toConnectData(TOPIC, r.Value);
        if (r.Offset == 0) {
            return new SourceRecord(null, null, r.Topic, key.schema(), key.value(), value.schema(), value.value());
        }

        ConnectHeaders headers = new ConnectHeaders();
        r.Headers.forEach(h -> headers.add(h.Name, ENVELOPES.toConnectData(TOPIC, h.Value)));
        return new SinkRecord(r.Topic, r.Partition, key.schema(), key.value(), value.schema(), value.value(),
            r.Offset, r.Millis, TimestampType.CREATE_TIME, headers);
    }

    static JavaRecord encode(ConnectRecord<?> r) {
        List<JavaHeader> headers = new ArrayList<>();
        r.headers().forEach(h -> headers.add(new JavaHeader(h.key(), encode(h.schema(), h.value()))));
        return new JavaRecord(r.topic(), r.kafkaPartition(), r.timestamp(), 0,
            encode(r.keySchema(), r.key()), encode(r.valueSchema(), r.value()), headers);
    }

    static byte[] encode(Schema schema, Object value) {
        return ENVELOPES.fromConnectData(TOPIC, schema, value);
    }
}
