import io.debezium.connector.jdbc.JdbcSinkConnectorTask;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;

/**
 * Put FILE KEY=VALUE... runs a task of Debezium's JDBC sink. Each line of the file has the key and the value of a record of
 * the topic t, as JSON with schemas and with a tab between them. The program prints "ready" when it has read them. For each
 * line of its input it then writes them all, and prints "done".
 */
public class Put {
    public static void main(String[] args) throws Exception {
        Map<String, String> config = new HashMap<>();
        for (String pair : List.of(args).subList(1, args.length)) {
            config.put(pair.split("=", 2)[0], pair.split("=", 2)[1]);
        }

        JsonConverter converter = new JsonConverter();
        converter.configure(Map.of("replace.null.with.default", "false"), false);
        List<SinkRecord> records = new ArrayList<>();
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] parts = line.split("\t");
            SchemaAndValue key = converter.toConnectData("t", parts[0].getBytes(StandardCharsets.UTF_8));
            SchemaAndValue value = converter.toConnectData("t", parts[1].getBytes(StandardCharsets.UTF_8));
            records.add(new SinkRecord("t", 0, key.schema(), key.value(), value.schema(), value.value(), records.size()));
        }

        JdbcSinkConnectorTask task = new JdbcSinkConnectorTask();
        task.start(config);
        int size = Integer.parseInt(config.getOrDefault("batch.size", "500"));
        System.out.println("ready");

        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) {
            for (int from = 0; from < records.size(); from += size) {
                task.put(records.subList(from, Math.min(from + size, records.size())));
                if (task.getLastProcessingException() != null) {
                    task.getLastProcessingException().printStackTrace();
                    System.exit(1);
                }
            }
            System.out.println("done");
        }
        System.exit(0);
    }
}
