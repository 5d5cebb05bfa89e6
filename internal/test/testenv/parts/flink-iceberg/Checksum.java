import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.time.OffsetDateTime;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.io.CloseableIterable;
import org.apache.iceberg.util.DateTimeUtil;

/** Checksum reads the table of Upsert with Iceberg's own reader. It prints the number of rows and a sum of their hashes. */
public class Checksum {
  public static void main(String[] args) throws Exception {
    MessageDigest sha256 = MessageDigest.getInstance("SHA-256");
    long count = 0;
    long sum = 0;

    try (CloseableIterable<Record> rows = IcebergGenerics.read(Lake.catalog().loadCatalog().loadTable(Lake.table())).build()) {
      for (Record row : rows) {
        long created = DateTimeUtil.microsFromTimestamptz((OffsetDateTime) row.getField("created"));
        String text = row.getField("id") + "|" + row.getField("v") + "|" + row.getField("s") + "|" + created;
        sum += Integer.toUnsignedLong(ByteBuffer.wrap(sha256.digest(text.getBytes(StandardCharsets.UTF_8))).getInt());
        count++;
      }
    }

    System.out.println(count + "|" + sum);
    System.exit(0);
  }
}
