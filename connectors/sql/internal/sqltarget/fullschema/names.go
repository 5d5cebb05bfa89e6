package fullschema

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// The copy of a table that the source has dropped stays in the target, with the names of its indexes and sequences. Other
// tables that want those names get them with a suffix. An application's migrations would stumble over both, so a cutover
// moves such copies away, and then removes the suffixes.

// DroppedPrefix begins the name of the schema that gets the copies of dropped tables in PostgreSQL. In other databases it
// begins their new names.
const DroppedPrefix = store.OwnPrefix + "dropped_"

// DroppedName returns the name for a schema or a table. Later attempts are for names that an earlier cutover has used.
func DroppedName(name string, attempt int) string {
	const maxBytes = 40
	name = DroppedPrefix + strings.ToValidUTF8(name[:min(len(name), maxBytes)], "")
	if attempt > 1 {
		return fmt.Sprint(name, "_", attempt)
	}
	return name
}

// RenameDropped renames the copies of dropped tables within their namespaces. It first drops their objects of the given kinds.
func (m *Manager) RenameDropped(ctx context.Context, dropped []*replica.Table, kinds ...ddl.Kind) error {
	for _, t := range dropped {
		if err := m.renameDropped(ctx, t, kinds); err != nil {
			return fmt.Errorf("renaming the copy of the dropped table %s: %w", t.Name, err)
		}
	}
	return nil
}

func (m *Manager) renameDropped(ctx context.Context, t *replica.Table, kinds []ddl.Kind) error {
	r, err := m.openReconciler(ctx, t)
	if r != nil {
		err = r.drop(ctx, ddl.OfKind(r.record.Objects, kinds...))
	}
	if err != nil {
		return err
	}

	return m.InDDLTransaction(ctx, func(tx *batches.Transaction) error {
		for attempt := 1; ; attempt++ {
			name := m.SQLName(replica.Name{Namespace: t.Name.Namespace, Table: DroppedName(t.Name.Table, attempt)})
			if other, err := m.DB.Describe(ctx, tx, name); err != nil {
				return err
			} else if other == nil {
				return tx.ExecAll(ctx, "ALTER TABLE "+m.Quoted(t)+" RENAME TO "+m.QuoteTable(name))
			}
		}
	})
}

// RecreateWithoutSuffixes creates the indexes whose names have suffixes again, under the source's names.
func (m *Manager) RecreateWithoutSuffixes(ctx context.Context, tables []*replica.Table) error {
	for _, t := range tables {
		r, err := m.openReconciler(ctx, t)
		if r != nil && r.record.Structure != nil && len(m.WithSuffixes(t, r.record)) > 0 {
			_, err = r.reconcile(ctx, r.record.Structure)
		}
		if err != nil {
			return fmt.Errorf("renaming the indexes of table %s: %w", t.Name, err)
		}
	}
	return nil
}

// WithSuffixes returns the objects of a table whose names were taken, each as it is and as it should be.
func (m *Manager) WithSuffixes(t *replica.Table, record *ddl.Record) (pairs [][2]ddl.Object) {
	wanted := ddl.NewDesign(m.Dialect.SchemaServer(), t, record.Structure, nil)
	for i, o := range ddl.NewDesign(m.Dialect.SchemaServer(), t, record.Structure, sharedNames(wanted)).Objects {
		hasSharedName := o.Kind.IsIndex() || o.Kind == ddl.KeyName || o.Kind == ddl.Identity
		if hasSharedName && !o.Is(wanted.Objects[i]) && slices.ContainsFunc(record.Objects, o.Is) {
			pairs = append(pairs, [2]ddl.Object{o, wanted.Objects[i]})
		}
	}
	return pairs
}

// takenNames returns the names of indexes and sequences in a design that the table can't have. A table that the source has dropped
// keeps its own, for example.
func (m *Manager) takenNames(ctx context.Context, t *replica.Table, design *ddl.Design) ([]string, error) {
	names := sharedNames(design)
	if len(names) == 0 {
		return nil, nil
	}

	taken, err := m.Dialect.TakenNames(ctx, t, names)
	return slices.DeleteFunc(names, func(name string) bool {
		return !slices.ContainsFunc(taken, func(other string) bool { return strings.EqualFold(name, other) })
	}), m.Explain(err)
}

// sharedNames returns the names in a design that must be unique among all tables of a namespace.
func sharedNames(design *ddl.Design) []string {
	var names []string
	for _, o := range design.Objects {
		if o.Kind.IsIndex() || o.Kind == ddl.KeyName {
			names = append(names, o.Name)
		} else if o.Kind == ddl.Identity {
			names = append(names, o.Sequence.Table)
		}
	}
	return names
}
