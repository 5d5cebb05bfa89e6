import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.*;

/**
 * Consumes a topic in a group until it is killed, and prints partition, offset and value of each record.
 * Arguments: bootstrap servers, topic, group, and earliest, latest, or share for a share group.
 */
public class Follow {
  public static void main(String[] args) {
    Properties p = new Properties();
    p.put("bootstrap.servers", args[0]);
    p.put("group.id", args[2]);
    p.put("metadata.max.age.ms", 2000);

    if (args[3].equals("share")) {
      try (var c = new KafkaShareConsumer<>(p, new ByteArrayDeserializer(), new StringDeserializer())) {
        c.subscribe(List.of(args[1]));
        print(c::poll);
      }
      return;
    }

    p.put("auto.offset.reset", args[3]);
    try (var c = new KafkaConsumer<>(p, new ByteArrayDeserializer(), new StringDeserializer())) {
      c.subscribe(List.of(args[1]));
      print(c::poll);
    }
  }

  static void print(Function<Duration, ConsumerRecords<byte[], String>> poll) {
    PrintWriter out = new PrintWriter(new BufferedOutputStream(System.out));
    while (!out.checkError()) { // which flushes
      for (ConsumerRecord<byte[], String> r : poll.apply(Duration.ofSeconds(1))) {
        out.println(r.partition() + " " + r.offset() + " " + r.value());
      }
    }
  }
}
