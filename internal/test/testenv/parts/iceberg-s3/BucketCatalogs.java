import java.net.InetSocketAddress;
import java.util.Map;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.ServletContextHandler;
import org.eclipse.jetty.servlet.ServletHolder;

/**
 * BucketCatalogs FOLDER KEY SECRET [PORT WAREHOUSE ENDPOINT]... serves Apache Iceberg's REST catalog on each port, with a
 * warehouse in an S3 server.
 */
public class BucketCatalogs {
  public static void main(String[] args) throws Exception {
    for (int i = 3; i < args.length; i += 3) {
      JdbcCatalog catalog = new JdbcCatalog();
      catalog.initialize("rest", Map.of(
          "uri", "jdbc:sqlite:" + args[0] + "/" + args[i] + ".db?synchronous=OFF",
          "clients", "1",
          "warehouse", args[i + 1],
          "io-impl", "org.apache.iceberg.aws.s3.S3FileIO",
          "client.region", "us-east-1",
          "s3.endpoint", args[i + 2],
          "s3.path-style-access", "true",
          "s3.access-key-id", args[1],
          "s3.secret-access-key", args[2]));

      ServletContextHandler handler = new ServletContextHandler();
      handler.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(catalog))), "/*");
      Server server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[i])));
      server.setHandler(handler);
      server.start();
    }
    System.out.println("the catalogs are ready");
    Thread.currentThread().join();
  }
}
