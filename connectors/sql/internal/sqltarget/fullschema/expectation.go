package fullschema

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
)

// Expectation says in what a table is known to differ from its source while a cutover compares the two.
type Expectation struct {
	Table  *replica.Table
	Source *tablestream.Structure

	// OwnColumns are those that the pipeline has added or converted, or whose expressions wait for the cutover.
	OwnColumns []string

	// DeferredKeys names the foreign keys that wait for the cutover, which has tried them already.
	DeferredKeys []string

	// RefusedIndexes names the indexes that the server has refused, which the cutover lists already.
	RefusedIndexes []string

	// Deferred has the other objects that the last steps of the cutover will add.
	Deferred []ddl.Object
}

// ExpectationsFor returns the expectations for those of some tables that have the full schema, by their names in the source.
func (m *Manager) ExpectationsFor(ctx context.Context, tables []*replica.Table) (map[replica.Name]*Expectation, error) {
	records, err := m.ReadRecords(ctx, m.DB, tables)
	all := map[replica.Name]*Expectation{}
	for i, record := range records {
		if tables[i].IsFull && record.Structure != nil {
			all[record.Structure.Table] = m.expectationFor(tables[i], record)
		}
	}
	return all, err
}

func (m *Manager) expectationFor(t *replica.Table, record *ddl.Record) *Expectation {
	e := &Expectation{Table: t, Source: record.Structure}
	for _, c := range t.Columns {
		if e.Source.Column(c.Source) == nil || c.Conversion.To != "" {
			e.OwnColumns = append(e.OwnColumns, c.Name)
		}
	}

	for _, o := range record.Objects {
		switch {
		case !o.IsDeferred && !o.IsDone && o.Kind.IsIndex():
			e.RefusedIndexes = append(e.RefusedIndexes, o.Name)
		case !o.IsDeferred:
		case o.Kind == ddl.ForeignKey:
			e.DeferredKeys = append(e.DeferredKeys, o.Name)
		case o.Kind == ddl.Generation:
			e.OwnColumns = append(e.OwnColumns, o.Name)
		default:
			e.Deferred = append(e.Deferred, o)
		}
	}
	return e
}
