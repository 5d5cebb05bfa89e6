import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;

/** RunSql FILE runs a script as Flink's SQL client does, on a cluster inside this process that listens on 127.0.0.1. */
public class RunSql {
    public static void main(String[] args) throws Exception {
        Configuration settings = new Configuration();
        for (String key : new String[] {"rest.bind-address", "rest.address", "jobmanager.bind-host", "jobmanager.rpc.address",
                "taskmanager.bind-host", "taskmanager.host"}) {
            settings.setString(key, "127.0.0.1");
        }
        settings.setString("rest.bind-port", "0");
        settings.setString("parallelism.default", "2");
        TableEnvironment tables = TableEnvironment.create(EnvironmentSettings.newInstance().withConfiguration(settings).build());

        for (String statement : Files.readString(Path.of(args[0])).replaceAll("--.*", "").strip().split(";\\s*")) {
            var set = Pattern.compile("SET '(.*)' = '(.*)'").matcher(statement);
            if (set.matches()) {
                tables.getConfig().set(set.group(1), set.group(2));
            } else {
                tables.executeSql(statement).await();
            }
        }
    }
}
