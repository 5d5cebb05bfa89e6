package pgtest

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
)

// plainTypes are the oids of the types whose values in events are easily shown as the server shows them: boolean, bytea,
// the three integers, json, text, char, varchar, uuid and jsonb.
var plainTypes = []uint32{16, 17, 20, 21, 23, 114, 25, 1042, 1043, 2950, 3802}

// Compare returns an error that shows some of the rows in which a replica differs from what SELECT returns for a table, or
// nil if there are none. table is schema.table without quotes.
//
// Only columns with booleans, integers, texts, bytes, JSON and UUIDs are compared. For other types, compare the replica with
// [Connector.NewSnapshot].
func (d *Database) Compare(replica *cdctest.Replica, table string) error {
	session := connect(d.t, d.Server, d.Name)
	defer session.Close()

	quoted := `"` + strings.Replace(strings.ReplaceAll(table, `"`, `""`), ".", `"."`, 1) + `"`
	result, err := session.run("SELECT * FROM " + quoted)
	if err != nil {
		return err
	}

	surplus := map[string]int{} // how many more times the replica has a row than the table
	for _, row := range replica.Rows(table) {
		surplus[formatPlainColumns(result, func(i int) []byte { return asText(row, result.FieldDescriptions[i].Name) })]++
	}
	for _, row := range result.Rows {
		surplus[formatPlainColumns(result, func(i int) []byte { return row[i] })]--
	}

	const maxShown = 5
	var errs []error
	for row, count := range surplus {
		switch {
		case len(errs) == maxShown:
		case count > 0:
			errs = append(errs, fmt.Errorf("unexpected row in %s: %.300s", table, row))
		case count < 0:
			errs = append(errs, fmt.Errorf("missing row in %s: %.300s", table, row))
		}
	}
	return errors.Join(errs...)
}

// formatPlainColumns returns a row as text. valueAt returns the value of a column of the result, or nil for NULL.
func formatPlainColumns(result *pgconn.Result, valueAt func(column int) []byte) string {
	var columns []string
	for i, column := range result.FieldDescriptions {
		if !slices.Contains(plainTypes, column.DataTypeOID) {
			continue
		}

		text := "null"
		if value := valueAt(i); value != nil {
			text = strconv.Quote(string(value))
		}
		columns = append(columns, column.Name+"="+text)
	}
	return strings.Join(columns, " ")
}

// asText returns a value of a row as the server shows it. It returns nil if the value is null or the row lacks the column.
func asText(row *connectapi.Struct, column string) []byte {
	field, ok := row.Schema().Field(column)
	if !ok {
		return nil
	}

	switch value := row.At(field.Index).(type) {
	case nil:
		return nil
	case bool:
		return []byte(strconv.FormatBool(value)[:1])
	case []byte:
		return hex.AppendEncode([]byte(`\x`), value)
	default:
		return fmt.Append([]byte{}, value)
	}
}
