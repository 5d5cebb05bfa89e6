package tables

import (
	"context"
	"fmt"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// maxSpareBytes bounds the memory of a request that is kept for the next one.
const maxSpareBytes = 48 << 20

// insert is a request whose rows all have the same columns. It is a [table.Transaction] for appended rows.
type insert struct {
	server.Insert
	target *Target

	prefixes [][]byte // of the members of a row
	encoders []table.AppendFunc
	end      []byte // closes a row
}

// Begin implements [table.Encoder].
func (t *Target) Begin(string) table.Transaction { return &insert{target: t} }

// Prepare implements [table.Transaction]. The changes of keys need a version from the server, so they go through Apply.
func (in *insert) Prepare(b *table.Batch) func([]connectapi.Value) error {
	if b.Op != table.Append || in.Columns != nil {
		return nil
	}
	in.begin(b)
	return in.add
}

// Apply implements [table.Target].
func (t *Target) Apply(ctx context.Context, b *table.Batch) (err error) {
	in := &insert{target: t}
	if in.begin(b); b.Op != table.Append {
		e := t.engines[b.Table]
		in.Key, in.Kept, in.Deleted = in.Columns[:b.KeyColumns], b.Unavailable, e.deleted
		in.Columns, in.Types = append(in.Columns, e.version, e.deleted), append(in.Types, "UInt64", "UInt8")
		if in.end, err = t.endOfChange(ctx, e, b.Op); err != nil {
			return err
		}
	}

	for _, row := range b.Rows {
		if err := in.add(row); err != nil {
			return table.Reject(err)
		}
	}
	return in.Commit(ctx)
}

// endOfChange returns the members with which the rows of an upsert or a delete end.
func (t *Target) endOfChange(ctx context.Context, e engine, op table.Op) ([]byte, error) {
	version, err := t.client.NextVersion(ctx)
	mark := ":0}\n"
	if op == table.Delete {
		mark = ":1}\n"
	}

	end := append(appendString([]byte{','}, []byte(e.version)), ':')
	end = append(strconv.AppendUint(end, version, 10), ',')
	return append(appendString(end, []byte(e.deleted)), mark...), err
}

// begin gives the request the columns of a batch.
func (in *insert) begin(b *table.Batch) {
	in.Table, in.Format, in.end = b.Table, "JSONEachRow", []byte("}\n")
	for _, c := range b.Columns {
		in.Columns, in.Types = append(in.Columns, c.Name), append(in.Types, c.Native)
		in.prefixes = append(in.prefixes, append(appendString([]byte{','}, []byte(c.Name)), ':'))
		in.encoders = append(in.encoders, encoderFor(c.Type, server.ParseType(c.Native)))
	}
	in.prefixes[0][0] = '{'

	select {
	case in.Data = <-in.target.spare:
	default:
	}
}

// add appends a row as a JSON object.
func (in *insert) add(row []connectapi.Value) (err error) {
	data := in.Data
	for i, v := range row {
		if data = append(data, in.prefixes[i]...); v.IsNull() {
			data = append(data, "null"...)
		} else if data, err = in.encoders[i](data, v); err != nil {
			return fmt.Errorf("column %s of the type %s: %w", in.Columns[i], in.Types[i], err)
		}
	}

	in.Data = append(data, in.end...)
	return nil
}

// Commit implements [table.Transaction].
func (in *insert) Commit(ctx context.Context) error {
	if len(in.Data) == 0 {
		return nil
	}

	// After an error the transport may still read the data, so that is not used again.
	if err := in.target.client.Insert(ctx, in.Insert); err != nil || cap(in.Data) > maxSpareBytes {
		return err
	}
	select {
	case in.target.spare <- in.Data[:0]:
	default:
	}
	return nil
}
