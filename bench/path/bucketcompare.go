package main

import (
	"fmt"
	"strconv"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// These queries return the number of rows and a sum of their hashes. Their arguments are the column of times and the table.
const (
	checksumInMySQL = "select concat(count(*), '|', sum(cast(conv(left(sha2(concat_ws('|', id, v, s, " +
		"cast(unix_timestamp(%s) * 1000000 as signed)), 256), 8), 16, 10) as unsigned))) from %s"
	checksumInDuckDB = `SELECT count(*) || '|' ||
		sum(('0x' || left(sha256(concat_ws('|', id, v, s, epoch_us("%s"))), 8))::BIGINT) FROM %s`
)

const queryDeltaWithDuckDB = `
import __main__, deltalake, pyarrow

query = options.pop("query")
table = deltalake.DeltaTable(location, storage_options=options)
rows = pyarrow.table(deltalake.QueryBuilder().register("t", table).execute("SELECT * FROM t").read_all())
__main__.db.register("delta_rows", rows)
result = __main__.db.execute(query).to_arrow_table()
__main__.db.unregister("delta_rows")
`

func connectMySQL(server *testenv.MySQL, database string) (*client.Conn, error) {
	return client.Connect("127.0.0.1:"+strconv.Itoa(server.Port), "root", "", database)
}

func checksumOfSource(conn *client.Conn, table, timeColumn string) (string, error) {
	result, err := conn.Execute(fmt.Sprintf(checksumInMySQL, timeColumn, table))
	if err != nil {
		return "", err
	}
	return result.GetString(0, 0)
}

// checksumOfIceberg reads a table with DuckDB.
func (l *bucketLake) checksumOfIceberg(table, timeColumn string) (string, error) {
	location, err := l.findIceberg(table)
	if err != nil {
		return "", err
	}
	return firstValue(testenv.DuckDB(fmt.Sprintf(checksumInDuckDB, timeColumn, "iceberg_scan('"+location+"')")))
}

// checksumOfDelta reads a table with the package deltalake.
func (l *bucketLake) checksumOfDelta(table, timeColumn string) (string, error) {
	return firstValue(testenv.RunLakeScript(queryDeltaWithDuckDB, l.locationOf(table), map[string]string{
		"query":                 fmt.Sprintf(checksumInDuckDB, timeColumn, "delta_rows"),
		"AWS_ENDPOINT_URL":      l.store.URL,
		"AWS_REGION":            "us-east-1",
		"AWS_ALLOW_HTTP":        "true",
		"AWS_ACCESS_KEY_ID":     l.store.AccessKey,
		"AWS_SECRET_ACCESS_KEY": l.store.SecretKey,
	}))
}

func firstValue(result testenv.Result, err error) (string, error) {
	if err != nil {
		return "", err
	}
	return result.Rows[0][0], nil
}

func compareChecksums(table, ofLake, ofSource string) error {
	if ofLake != ofSource {
		return fmt.Errorf("the count and the checksum of the table %s are %s in the lake, and %s in MySQL", table, ofLake, ofSource)
	}
	return nil
}
