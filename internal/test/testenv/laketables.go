package testenv

import "fmt"

// lakeScripts read a whole table. deltalake has two readers, of which only that for SQL applies deletion vectors.
var lakeScripts = map[string]string{
	"delta": `import deltalake, pyarrow
table = deltalake.DeltaTable(location, storage_options=options)
if "deletionVectors" in (table.protocol().reader_features or []):
    result = pyarrow.table(deltalake.QueryBuilder().register("t", table).execute("SELECT * FROM t").read_all())
else:
    result = table.to_pyarrow_table()`,

	"hudi": `import hudi, pyarrow
table = hudi.HudiTableBuilder.from_base_uri(location).with_options(options).build()
schema = table.get_schema()
batches = [batch.select(schema.names) for batch in table.read()]
result = pyarrow.Table.from_batches(batches) if batches else schema.empty_table()`,
}

// ReadLakeTable reads a table of the format "delta" or "hudi" with the packages deltalake and hudi, which Need installs as
// "lake-readers". options may say how the storage is reached.
func ReadLakeTable(format, location string, options map[string]string) (Result, error) {
	return RunLakeScript(lakeScripts[format], location, options)
}

// CopyLakeTable is like ReadLakeTable, but writes the rows into a Parquet file.
func CopyLakeTable(format, location, path string) error {
	const write = "\nimport pyarrow.parquet\npyarrow.parquet.write_table(result, %q)\nresult = result.select([])"
	_, err := RunLakeScript(lakeScripts[format]+fmt.Sprintf(write, path), location, nil)
	return err
}

// RunLakeScript runs Python that has the variables location and options, and leaves an Arrow table in the variable result.
func RunLakeScript(script, location string, options map[string]string) (Result, error) {
	return askIcebergReader(map[string]any{"script": script, "location": location, "properties": options})
}
