import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.flink.CatalogLoader;

/** Lake finds the catalog and the table that the system properties name. */
final class Lake {
  private Lake() {}

  static CatalogLoader catalog() {
    return CatalogLoader.rest("lake", new Configuration(false), Map.of(
        "uri", System.getProperty("catalog"),
        "io-impl", "org.apache.iceberg.aws.s3.S3FileIO",
        "client.region", "us-east-1",
        "s3.endpoint", System.getProperty("endpoint"),
        "s3.path-style-access", "true",
        "s3.access-key-id", System.getProperty("key"),
        "s3.secret-access-key", System.getProperty("secret")));
  }

  static TableIdentifier table() {
    return TableIdentifier.parse(System.getProperty("table"));
  }
}
