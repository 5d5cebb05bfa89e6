import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.*;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.transforms.Transformation;

// Measure reads chains and inputs as JSON, and prints for each chain the nanoseconds for a record in each round.
@SuppressWarnings("unchecked")
public class Measure {
    public record Chain(String Name, String Input, List<Map<String, String>> Steps) {}
    public record Request(List<Chain> Chains, Map<String, List<byte[]>> Inputs) {}

    static final String TOPIC = "shop.orders_1";
    static final long MILLIS = 1_700_000_000_000L, ROUND_NANOS = 100_000_000;
    static final int WARM_UP_ROUNDS = 20, ROUNDS = 7;

    static SourceRecord result; // keeps the compiler from dropping the work

    public static void main(String[] args) throws Exception {
        Request request = new ObjectMapper().readValue(System.in, Request.class);

        List<List<Double>> times = new ArrayList<>();
        for (Chain chain : request.Chains) {
            times.add(measure(chain, records(request.Inputs.get("keys"), request.Inputs.get(chain.Input))));
        }
        System.out.println(times);
    }

    static List<SourceRecord> records(List<byte[]> keys, List<byte[]> values) {
        JsonConverter converter = new JsonConverter();
        converter.configure(Map.of(), false);

        List<SourceRecord> records = new ArrayList<>();
        for (int i = 0; i < keys.size(); i++) {
            SchemaAndValue k = converter.toConnectData(TOPIC, keys.get(i)), v = converter.toConnectData(TOPIC, values.get(i));
            records.add(new SourceRecord(null, null, TOPIC, null, k.schema(), k.value(), v.schema(), v.value(), MILLIS));
        }
        return records;
    }

    static List<Double> measure(Chain chain, List<SourceRecord> records) throws Exception {
        List<Transformation<SourceRecord>> transforms = new ArrayList<>();
        for (Map<String, String> keys : chain.Steps) {
            var transform = (Transformation<SourceRecord>) Class.forName(keys.get("type")).getConstructor().newInstance();
            transform.configure(keys);
            transforms.add(transform);
        }

        List<Double> times = new ArrayList<>();
        for (int round = 0; round < WARM_UP_ROUNDS + ROUNDS; round++) {
            long start = System.nanoTime(), count = 0;
            for (; System.nanoTime() - start < ROUND_NANOS; count += records.size()) {
                apply(transforms, records);
            }
            times.add((double) (System.nanoTime() - start) / count);
        }
        return times.subList(WARM_UP_ROUNDS, times.size());
    }

    static void apply(List<Transformation<SourceRecord>> transforms, List<SourceRecord> records) {
        for (SourceRecord record : records) {
            for (Transformation<SourceRecord> transform : transforms) {
                record = transform.apply(record);
            }
            result = Objects.requireNonNull(record);
        }
    }
}
