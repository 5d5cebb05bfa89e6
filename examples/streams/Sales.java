import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.avro.Schema;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.common.errors.SerializationException;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

/** Kafka Streams: the number of orders and their quantity for each product. docs/broker/stream-processing.md says how to run it. */
public class Sales {
    static final Schema PRODUCT = SchemaBuilder.record("Product").fields().requiredInt("product_id").endRecord();
    static final Schema TOTAL =
        SchemaBuilder.record("Total").fields().requiredLong("orders").requiredLong("quantity").endRecord();

    public static void main(String[] args) {
        Serde<GenericRecord> keys = new Avro("-key").serde(), values = new Avro("-value").serde();
        StreamsBuilder builder = new StreamsBuilder();

        // As a table by the order's key, a change that the source sends again counts once.
        builder.stream("shop.shop.orders", Consumed.with(Serdes.ByteArray(), values))
            .mapValues(event -> event == null ? null : (GenericRecord) event.get("after"))
            .toTable(Materialized.with(Serdes.ByteArray(), values))
            .groupBy((key, order) -> KeyValue.pair(productOf(order), order), Grouped.with(keys, values))
            .aggregate(
                () -> total(0, 0),
                (product, order, total) -> add(total, order, 1),
                (product, order, total) -> add(total, order, -1),
                Materialized.with(keys, values))
            .toStream()
            .mapValues(total -> (long) total.get("orders") == 0 ? null : total)
            .to("sales", Produced.with(keys, values));

        Properties settings = new Properties();
        settings.put("application.id", "sales");
        settings.put("bootstrap.servers", "127.0.0.1:9092");
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("session.timeout.ms", 10_000); // after which another instance takes over

        KafkaStreams streams = new KafkaStreams(builder.build(), settings);
        streams.setUncaughtExceptionHandler(e -> StreamThreadExceptionResponse.REPLACE_THREAD); // as when the registry is away
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }

    static GenericRecord productOf(GenericRecord order) {
        return new GenericRecordBuilder(PRODUCT).set("product_id", order.get("product_id")).build();
    }

    static GenericRecord total(long orders, long quantity) {
        return new GenericRecordBuilder(TOTAL).set("orders", orders).set("quantity", quantity).build();
    }

    static GenericRecord add(GenericRecord total, GenericRecord order, long sign) {
        return total((long) total.get("orders") + sign, (long) total.get("quantity") + sign * (int) order.get("quantity"));
    }

    /** Avro in the registry's wire format, as Confluent's GenericAvroSerde has it. That is not in Maven Central. */
    static class Avro {
        static final String REGISTRY = "http://127.0.0.1:8083";
        static final ObjectMapper JSON = new ObjectMapper();
        static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
        static final int HEADER_BYTES = 5; // a zero, and the schema's id

        final String subjectSuffix;
        final Map<Integer, Schema> schemas = new ConcurrentHashMap<>();
        final Map<Schema, Integer> ids = new ConcurrentHashMap<>();

        Avro(String subjectSuffix) {
            this.subjectSuffix = subjectSuffix;
        }

        Serde<GenericRecord> serde() {
            return Serdes.serdeFrom(
                (topic, record) -> record == null ? null : write(topic, record),
                (topic, bytes) -> bytes == null ? null : read(bytes));
        }

        byte[] write(String topic, GenericRecord record) {
            Schema schema = record.getSchema();
            try {
                if (!ids.containsKey(schema)) {
                    String body = JSON.writeValueAsString(Map.of("schema", schema.toString()));
                    ids.put(schema, call("/subjects/" + topic + subjectSuffix + "/versions", body).get("id").asInt());
                }
                var out = new ByteArrayOutputStream();
                out.write(ByteBuffer.allocate(HEADER_BYTES).putInt(1, ids.get(schema)).array());
                new GenericDatumWriter<>(schema).write(record, EncoderFactory.get().directBinaryEncoder(out, null));
                return out.toByteArray();
            } catch (Exception e) {
                throw new SerializationException(e);
            }
        }

        GenericRecord read(byte[] bytes) {
            int id = ByteBuffer.wrap(bytes).getInt(1);
            try {
                if (!schemas.containsKey(id)) {
                    schemas.put(id, new Schema.Parser().parse(call("/schemas/ids/" + id, null).get("schema").asText()));
                }
                var decoder = DecoderFactory.get().binaryDecoder(bytes, HEADER_BYTES, bytes.length - HEADER_BYTES, null);
                return new GenericDatumReader<GenericRecord>(schemas.get(id)).read(null, decoder);
            } catch (Exception e) {
                throw new SerializationException(e);
            }
        }

        static JsonNode call(String path, String body) throws Exception {
            var request = HttpRequest.newBuilder(URI.create(REGISTRY + path));
            if (body != null) {
                request.header("Content-Type", "application/json").POST(HttpRequest.BodyPublishers.ofString(body));
            }
            var response = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
            if (response.statusCode() != 200) {
                throw new IllegalStateException(path + ": " + response.body());
            }
            return JSON.readTree(response.body());
        }
    }
}
