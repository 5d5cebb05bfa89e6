package fullschema

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// Manager keeps the full schema of the tables in a store. It implements [replica.SchemaReconciler]. The target calls its other methods
// from its own steps, also for tables without the full schema.
type Manager struct {
	*store.Store

	linking    sync.Mutex // a foreign key locks two tables, so two at once could deadlock
	violations *violations
}

// NewManager returns the manager for a store.
func NewManager(s *store.Store) *Manager { return &Manager{Store: s, violations: newViolations()} }

// WantsFullSchema implements [replica.SchemaReconciler].
func (m *Manager) WantsFullSchema() bool { return m.HasFullSchema }

const schemaRecordVersion = 1

func schemaRecordName(name replica.Name) string {
	sum := sha256.Sum256([]byte(name.Table))
	return store.OwnPrefix + "schema_" + hex.EncodeToString(sum[:12])
}

// ReadRecord returns the record of a table, which has the version 0 if there is none.
func (m *Manager) ReadRecord(ctx context.Context, q sqldb.Querier, name replica.Name) (*ddl.Record, error) {
	if canQuery, err := m.Dialect.CanQueryStates(ctx, name); !canQuery {
		return &ddl.Record{}, m.Explain(err)
	}

	var text []byte
	query := "SELECT state FROM " + m.StateTable(name) + " WHERE name = " + m.DB.Dialect.Param(1)
	err := q.QueryRowContext(ctx, query, schemaRecordName(name)).Scan(&text)
	if m.IsMissing(err, name) {
		return &ddl.Record{}, nil
	} else if err != nil {
		return nil, m.Explain(err)
	}
	return decodeSchemaRecord(name, text)
}

// ReadRecords is like ReadRecord for tables that have states. It takes one query for many tables of a namespace.
func (m *Manager) ReadRecords(ctx context.Context, q sqldb.Querier, tables []*replica.Table) ([]*ddl.Record, error) {
	const namesPerQuery = 500
	records := make([]*ddl.Record, len(tables))
	places := map[string]map[string]int{} // by the table of states, and the name of the record
	for i, t := range tables {
		states := m.StateTable(t.Name)
		if places[states] == nil {
			places[states] = map[string]int{}
		}
		records[i], places[states][schemaRecordName(t.Name)] = &ddl.Record{}, i
	}

	for states, placeOf := range places {
		for names := range slices.Chunk(slices.Sorted(maps.Keys(placeOf)), namesPerQuery) {
			list, args := m.Dialect.OneOf(names)
			rows, err := sqldb.Texts(ctx, q, "SELECT name, state FROM "+states+" WHERE name "+list, args...)
			if err != nil {
				return nil, m.Explain(err)
			}

			for _, row := range rows {
				i := placeOf[row[0]]
				if records[i], err = decodeSchemaRecord(tables[i].Name, []byte(row[1])); err != nil {
					return nil, err
				}
			}
		}
	}
	return records, nil
}

func decodeSchemaRecord(name replica.Name, text []byte) (*ddl.Record, error) {
	var record ddl.Record
	if err := json.Unmarshal(text, &record); err != nil {
		return nil, fmt.Errorf("the stored schema of table %s is damaged: %w. Drop the table, and it is resynced", name, err)
	}
	if record.Version != schemaRecordVersion {
		return nil, fmt.Errorf("the stored schema of table %s has version %d, and this plugin reads %d. Upgrade the plugin",
			name, record.Version, schemaRecordVersion)
	}
	return &record, nil
}

// DeleteRecord removes the record of a table.
func (m *Manager) DeleteRecord(ctx context.Context, tx *batches.Transaction, name replica.Name) error {
	statement := "DELETE FROM " + m.StateTable(name) + " WHERE name = " + m.DB.Dialect.Param(1)
	_, err := tx.ExecContext(ctx, statement, schemaRecordName(name))
	return err
}

func (m *Manager) writeRecord(ctx context.Context, tx *batches.Transaction, name replica.Name, record ddl.Record) error {
	record.Version = schemaRecordVersion
	text, err := json.Marshal(record)
	if err != nil {
		return err
	}

	d := m.DB.Dialect
	query := fmt.Sprintf("INSERT INTO %s (name, revision, state) VALUES (%s, 0, %s) ", m.StateTable(name), d.Param(1), d.Param(2))
	_, err = tx.ExecContext(ctx, query+m.Dialect.ReplaceState(), schemaRecordName(name), string(text))
	return err
}

// MoveRecord stores the record of a renamed table under its new name.
func (m *Manager) MoveRecord(ctx context.Context, tx *batches.Transaction, from, to replica.Name) error {
	record, err := m.ReadRecord(ctx, tx, from)
	if err != nil || record.Version == 0 {
		return err
	}
	if err := m.DeleteRecord(ctx, tx, from); err != nil {
		return err
	}
	return m.writeRecord(ctx, tx, to, *record)
}

// PlanStructure implements [replica.SchemaReconciler].
func (m *Manager) PlanStructure(t *replica.Table, s *tablestream.Structure) ([]string, []tablestream.Omission) {
	design := ddl.NewDesign(m.Dialect.SchemaServer(), t, s, nil)
	types := slices.Clone(design.Types)
	for i, c := range t.Columns {
		for _, o := range ddl.OfKind(design.Objects, ddl.Type) {
			if o.Name == c.Name {
				types[i] = o.SQL
			}
		}
	}
	return types, slices.Concat(design.Omitted, design.Doubtful, describeDeferred(design.Objects))
}

// describeDeferred returns the objects that wait for a cutover.
func describeDeferred(objects []ddl.Object) (omissions []tablestream.Omission) {
	for _, o := range objects {
		reason := "it would refuse updates. The cutover adds it"
		switch o.Kind {
		case ddl.Generation:
			reason = "it depends on the time zone or the locale of a session. The column has the source's values, and the " +
				"cutover adds the expression if that changes none of them"
		case ddl.ForeignKey:
			reason = "the user may not set session_replication_role, which turns foreign keys off. The cutover adds it"
		}
		if o.IsDeferred {
			omissions = append(omissions, tablestream.Omission{Object: o.String(), Reason: reason})
		}
	}
	return omissions
}
