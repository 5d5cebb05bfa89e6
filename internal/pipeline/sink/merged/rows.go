package merged

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// counterpart returns the index of the column that has the same source or role as one of another table, or -1.
func counterpart(columns []replica.Column, of replica.Column) int {
	// The source has dropped this column, so no column of another table corresponds to it.
	if of.Source == "" && of.Role == "" {
		return -1
	}
	return slices.IndexFunc(columns, func(c replica.Column) bool { return c.Source == of.Source && c.Role == of.Role })
}

// newBatch returns an empty batch with some columns of the table that is written in a state. Batches with the same
// columns share their schema, since targets cache statements by it.
func (t *sharedTable) newBatch(s *state, op replica.Op, has func(replica.Column) bool) (*replica.Batch, error) {
	const maxSchemas = 256

	e, err := t.describe(s)
	if err != nil {
		return nil, err
	}

	b, fields := &replica.Batch{Op: op, Schema: e.Schema}, connectapi.NewStruct("")
	var ids strings.Builder
	for _, c := range e.Columns {
		if has(c) {
			b.Columns = append(b.Columns, c)
			fields.Field(c.Name, c.Type.Schema)
			ids.WriteString(c.ID + " ")
		}
	}
	if len(b.Columns) == len(e.Columns) {
		return b, nil
	}

	if b.Schema = t.schemas[ids.String()]; b.Schema == nil {
		if len(t.schemas) >= maxSchemas {
			clear(t.schemas)
		}
		b.Schema, err = fields.Build()
		t.schemas[ids.String()] = b.Schema
	}
	return b, err
}

// convert returns the batch of a part as one of the table.
func (t *sharedTable) convert(s *state, server string, from *replica.Batch) (*replica.Batch, error) {
	p, op := s.Parts[server], from.Op
	if op == replica.Append && p.HasOlderRows && p.State.IsStaging() {
		op = replica.Upsert
	}

	to, err := t.newBatch(s, op, func(c replica.Column) bool {
		isWhole := op == replica.Append || op == replica.Upsert
		return isWhole || counterpart(from.Columns, c) >= 0 || op == replica.Patch && c.Role == replica.RoleGeneration
	})
	if err != nil {
		return nil, err
	}

	fields := make([]fieldFunc, len(to.Columns))
	for i, c := range to.Columns {
		fields[i] = s.fieldFor(server, from.Columns, c)
	}

	size := 0
	for _, row := range from.Rows {
		size += len(row) + max(len(to.Columns)-len(from.Columns), 0) + 2*binary.MaxVarintLen64
	}
	data, values := make([]byte, 0, size), make([][]byte, len(from.Columns))

	for _, row := range from.Rows {
		in, start := connectapi.NewReader(row), len(data)
		for i, c := range from.Columns {
			values[i] = in.Value(c.Type.Schema).Encoded()
		}

		for i, c := range to.Columns {
			if data, err = connectapi.AppendNested(data, connectapi.NewValue(c.Type.Schema, fields[i](values))); err != nil {
				return nil, table.Reject(fmt.Errorf("column %s: %w", c.Name, err))
			}
		}
		for o := range tablestream.Originals(in.Rest()).All() {
			o.Column = counterpart(to.Columns, from.Columns[o.Column])
			data = tablestream.Originals(data).Append(o)
		}
		to.Rows = append(to.Rows, data[start:len(data):len(data)])
	}
	return to, nil
}

// fieldFunc returns the encoded value of a table's column, given those of a part's row. It is valid until the next call.
type fieldFunc func(values [][]byte) []byte

func (s *state) fieldFor(server string, columns []replica.Column, c replica.Column) fieldFunc {
	p, at := s.Parts[server], counterpart(columns, c)
	switch {
	case c.Role == replica.RoleSyncedAt:
		stamp := s.Clock.Last.Text()
		return func([][]byte) []byte { return stamp }
	case c.Role == replica.RoleGeneration:
		generation := connectapi.AppendInt(nil, p.State.Generation)
		return func([][]byte) []byte { return generation }
	case at < 0:
		return func([][]byte) []byte { return nil }
	}

	var null, memory []byte

	// The row for a truncation in a history has no shard. It gets the server's prefix, or readers would take it for a
	// truncation of all servers.
	if c.Source == streamspec.ShardColumn {
		null = []byte(streamspec.ShardPrefix(server))
	}
	widen := widening(columns[at].Type, c.Type)
	if c.Role == replica.RoleID {
		widen = func(dst, value []byte) []byte { return connectapi.AppendInt(dst, p.numberInTable(integerIn(value))) }
	}

	return func(values [][]byte) []byte {
		switch v := values[at]; {
		case v == nil:
			return null
		case widen == nil:
			return v
		default:
			memory = widen(memory[:0], v)
			return memory
		}
	}
}
