import java.math.BigDecimal;
import java.util.*;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.storage.OffsetStorageReader;

// Record prints the first three records of Confluent's JDBC source, as describe in types_test.go prints ours. Its
// arguments are the configuration, each as key=value.
public class Record {
  public static void main(String[] args) throws Exception {
    Map<String, String> config = new HashMap<>();
    for (String arg : args) config.put(arg.split("=", 2)[0], arg.split("=", 2)[1]);
    var connector = (SourceConnector) create("io.confluent.connect.jdbc.JdbcSourceConnector");
    connector.initialize(stub(SourceConnectorContext.class));
    connector.start(config);
    var task = (SourceTask) create(connector.taskClass().getName());
    task.initialize(stub(SourceTaskContext.class));
    task.start(connector.taskConfigs(1).get(0));

    List<SourceRecord> records = new ArrayList<>();
    while (records.size() < 3) records.addAll(Objects.requireNonNullElse(task.poll(), List.of()));
    records = records.subList(0, 3);

    SourceRecord last = records.get(2);
    System.out.println("topic " + last.topic() + ", schema " + Objects.toString(last.valueSchema().name(), ""));
    if (last.sourceOffset() != null) System.out.println(json(last.sourcePartition()) + " " + json(last.sourceOffset()));
    for (Field field : last.valueSchema().fields()) {
      var schema = field.schema();
      StringBuilder line = new StringBuilder(field.name() + ": " + schema.type().getName());
      if (schema.isOptional()) line.append(" optional");
      if (schema.name() != null) line.append(" " + schema.name().replace("org.apache.kafka.connect.data.", ""));
      if (schema.parameters() != null) schema.parameters().forEach((k, v) -> line.append(" " + k + "=" + v));
      for (SourceRecord record : records) line.append(" | " + text(schema, ((Struct) record.value()).get(field)));
      System.out.println(line.toString().stripTrailing());
    }
    System.exit(0);
  }

  static Object create(String name) throws Exception {
    return Class.forName(name).getConstructor().newInstance();
  }

  static <T> T stub(Class<T> type) {
    return type.cast(java.lang.reflect.Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type},
        (self, method, args) -> method.getReturnType() == OffsetStorageReader.class ? stub(OffsetStorageReader.class)
            : method.getName().equals("offsets") ? new HashMap<>() : null));
  }

  static String text(Schema schema, Object value) {
    if (value instanceof BigDecimal d) return text(schema, d.unscaledValue().toByteArray());
    if (value instanceof byte[] b) return HexFormat.of().formatHex(b);
    if (value instanceof java.util.Date d) return "" + d.getTime() / (schema.name().endsWith("Date") ? 86400000 : 1);
    return "" + value;
  }

  static String json(Map<String, ?> map) {
    StringJoiner members = new StringJoiner(",", "{", "}");
    new TreeMap<>(map).forEach((k, v) -> members.add('"' + k + "\":" + (v instanceof String ? "\"" + v + '"' : v)));
    return members.toString();
  }
}
