package mysql

import (
	"github.com/go-mysql-org/go-mysql/replication"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// signalReader reads the rows of the signal table, whatever the filters say about it.
type signalReader struct {
	images  *values.ImageReader
	schemas []*connectapi.Schema
}

func newSignalReader(definition *schema.Table, m *replication.TableMapEvent, o *values.Options) (*signalReader, error) {
	var columns []int
	for i, column := range definition.Columns {
		if !column.IsInvisible && len(columns) < 3 {
			columns = append(columns, i)
		}
	}

	table, err := values.NewTable(definition, columns, o)
	if err != nil {
		return nil, err
	}
	images, err := table.NewImageReader(m)
	return &signalReader{images, table.Schemas()}, err
}

// read calls handle with the texts of the columns in each new row.
func (r *signalReader) read(rows values.Rows, handle func(columns ...string) error) error {
	if rows.Kind != values.Insert {
		return nil
	}

	return r.images.Read(rows, func(_, after *sourcedb.Row) error {
		texts := make([]string, len(r.schemas))
		for i, schema := range r.schemas {
			reader := connectapi.NewReader(after.Value(i))
			if value := reader.Value(schema); !value.IsNull() {
				text, _ := value.AppendText(nil) // a value that has none makes a bad signal, which is reported as such
				texts[i] = string(text)
			}
		}
		return handle(texts...)
	})
}
