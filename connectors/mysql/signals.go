package mysql

import (
	"github.com/go-mysql-org/go-mysql/replication"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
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

// read calls handle with the signal in each new row, and with the reason if the row is none.
func (r *signalReader) read(rows values.Rows, handle func(cdc.Signal, error) error) error {
	if rows.Kind != values.Insert {
		return nil
	}
	return r.images.Read(rows, func(_, after *cdc.Row) error { return handle(cdc.SignalOfRow(after, r.schemas)) })
}

// signalTarget returns what the signals act on.
func (s *stream) signalTarget() *cdc.SignalTarget {
	return &cdc.SignalTarget{
		State:       &s.offset.SnapshotState,
		Tables:      s.capturedTables,
		IsTransient: server.IsTransient,
		OnChange:    func() { s.incremental = incremental{stream: s} }, // it begins again with the jobs that are left
	}
}

func (s *stream) handleSignal(signal cdc.Signal, problem error) error {
	return s.signals.Handle(s.target, signal, problem)
}

func (t *task) capturedTables() ([]cdc.TableID, error) {
	ids, err := t.conn.Tables(t.settings.captures)

	var tables []cdc.TableID
	for _, id := range ids {
		tables = append(tables, toCDC(id))
	}
	return tables, err
}
