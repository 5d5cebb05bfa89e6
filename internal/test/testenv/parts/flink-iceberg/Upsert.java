import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.cdc.connectors.mysql.source.MySqlSource;
import org.apache.flink.cdc.debezium.table.DebeziumChangelogMode;
import org.apache.flink.cdc.debezium.table.RowDataDebeziumDeserializeSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.runtime.typeutils.InternalTypeInfo;
import org.apache.flink.table.types.logical.RowType;
import org.apache.iceberg.PartitionSpec;
import org.apache.iceberg.Schema;
import org.apache.iceberg.catalog.Catalog;
import org.apache.iceberg.catalog.SupportsNamespaces;
import org.apache.iceberg.flink.FlinkSchemaUtil;
import org.apache.iceberg.flink.TableLoader;
import org.apache.iceberg.flink.maintenance.api.ExpireSnapshotsConfig;
import org.apache.iceberg.flink.maintenance.api.FlinkMaintenanceConfig;
import org.apache.iceberg.flink.maintenance.api.RewriteDataFilesConfig;
import org.apache.iceberg.flink.sink.IcebergSink;
import org.apache.iceberg.types.Types;

/**
 * Upsert MYSQL_PORT FOLDER PARALLELISM REWRITE_COMMITS copies a table of MySQL into Iceberg and follows its changes, with Flink
 * CDC and Iceberg's sink in upsert mode. It commits every 10 seconds, and rewrites data files after REWRITE_COMMITS commits.
 * The table has the same name on both sides; see Lake.
 */
public class Upsert {
  private static final Schema SCHEMA = new Schema(
      List.of(
          Types.NestedField.required(1, "id", Types.IntegerType.get()),
          Types.NestedField.optional(2, "v", Types.IntegerType.get()),
          Types.NestedField.optional(3, "s", Types.StringType.get()),
          Types.NestedField.optional(4, "created", Types.TimestampType.withZone())),
      Set.of(1));

  public static void main(String[] args) throws Exception {
    Catalog catalog = Lake.catalog().loadCatalog();
    ((SupportsNamespaces) catalog).createNamespace(Lake.table().namespace());
    catalog.createTable(Lake.table(), SCHEMA, PartitionSpec.unpartitioned(), Map.of("format-version", "2"));

    StreamExecutionEnvironment env = environment(args[1], Integer.parseInt(args[2]));
    IcebergSink.forRowData(env.fromSource(source(Integer.parseInt(args[0])), WatermarkStrategy.noWatermarks(), "mysql"))
        .tableLoader(TableLoader.fromCatalog(Lake.catalog(), Lake.table()))
        .upsert(true)
        .equalityFieldColumns(List.of("id"))
        .uidSuffix("lake")
        .set(FlinkMaintenanceConfig.RATE_LIMIT, "10") // by default the two tasks take turns, one in a minute
        .set(FlinkMaintenanceConfig.LOCK_CHECK_DELAY, "5")
        .rewriteDataFiles(Map.of(RewriteDataFilesConfig.SCHEDULE_ON_COMMIT_COUNT, args[3]))
        .expireSnapshots(Map.of(ExpireSnapshotsConfig.MAX_SNAPSHOT_AGE_SECONDS, "3600", ExpireSnapshotsConfig.RETAIN_LAST, "1"))
        .append();

    try {
      env.execute("upsert");
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1); // other threads would keep the process alive
    }
  }

  private static StreamExecutionEnvironment environment(String folder, int parallelism) {
    Configuration settings = Configuration.fromMap(Map.of(
        "execution.checkpointing.interval", "10s",
        "execution.checkpointing.dir", "file://" + folder + "/checkpoints",
        "pipeline.object-reuse", "true",
        "restart-strategy.type", "none",
        "io.tmp.dirs", folder,
        "rest.bind-address", "127.0.0.1",
        "jobmanager.bind-host", "127.0.0.1",
        "taskmanager.bind-host", "127.0.0.1"));
    return StreamExecutionEnvironment.createLocalEnvironment(parallelism, settings);
  }

  private static MySqlSource<RowData> source(int port) {
    RowType row = FlinkSchemaUtil.convert(SCHEMA);
    return MySqlSource.<RowData>builder()
        .hostname("127.0.0.1")
        .port(port)
        .username("root")
        .password("")
        .serverTimeZone("UTC")
        .databaseList(Lake.table().namespace().toString())
        .tableList(Lake.table().toString())
        .deserializer(RowDataDebeziumDeserializeSchema.newBuilder()
            .setPhysicalRowType(row)
            .setResultTypeInfo(InternalTypeInfo.of(row))
            .setServerTimeZone(ZoneOffset.UTC)
            .setChangelogMode(DebeziumChangelogMode.UPSERT) // the sink has no use for the old rows
            .build())
        .build();
  }
}
