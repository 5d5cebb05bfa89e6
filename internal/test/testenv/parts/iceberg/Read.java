import java.util.StringJoiner;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.BaseTable;
import org.apache.iceberg.StaticTableOperations;
import org.apache.iceberg.Table;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.hadoop.HadoopFileIO;
import org.apache.iceberg.io.CloseableIterable;

/** Read METADATA prints the rows of a table, with "|" between their values. */
public class Read {
  public static void main(String[] args) throws Exception {
    Table table = new BaseTable(new StaticTableOperations(args[0], new HadoopFileIO(new Configuration())), "table");

    try (CloseableIterable<Record> rows = IcebergGenerics.read(table).build()) {
      for (Record row : rows) {
        StringJoiner line = new StringJoiner("|");
        for (int i = 0; i < table.schema().columns().size(); i++) { // a row may have its position after these
          line.add(row.get(i) == null ? "NULL" : row.get(i).toString());
        }
        System.out.println(line);
      }
    }
  }
}
