import java.time.Duration;
import java.util.Map;
import org.apache.kafka.connect.mirror.RemoteClusterUtils;

/** Translate BROKER ALIAS GROUP prints a group's translated offsets, and the clusters whose heartbeats have arrived. */
public class Translate {
    public static void main(String[] args) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0]);
        RemoteClusterUtils.translateOffsets(settings, args[1], args[2], Duration.ofSeconds(10))
            .forEach((partition, offset) -> System.out.print(partition + "=" + offset.offset() + " "));
        System.out.println(RemoteClusterUtils.upstreamClusters(settings));
    }
}
