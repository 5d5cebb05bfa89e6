package postgres

import (
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/publications"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// findOmittedTables returns what the rules match and can be queried like a table, but is not replicated.
func (t *task) findOmittedTables(conn *server.Conn, c *publications.Coverage) ([]sourcedb.Omission, error) {
	const reason = "the WAL has no changes of views, materialized views and foreign tables. A cutover with schema: database copies them"
	others, err := conn.ViewsAndForeignTables()

	omissions, isPartition := relational.OmitWorkTables(c.WorkTables()), map[sourcedb.TableID]bool{}
	for _, table := range c.Wanted() {
		for _, partition := range table.AllForeignPartitions() {
			omissions, isPartition[partition.ID] = append(omissions, omitForeignPartition(table, partition)), true
		}
	}
	for _, id := range others {
		if t.settings.IsCaptured(id) && !isPartition[id] {
			omissions = append(omissions, sourcedb.Omission{Table: id, Reason: reason})
		}
	}
	return omissions, err
}

// omitForeignPartition warns of a partition whatever the rules select, since its rows are those of a replicated table.
func omitForeignPartition(table, partition *server.Table) sourcedb.Omission {
	reason := fmt.Sprintf("the WAL has no changes of foreign tables. The targets of %s get a foreign partition's rows when it is "+
		"attached, and in each resync. Later changes of those rows do not arrive", table.ID)
	return sourcedb.Omission{Table: partition.ID, Reason: reason}
}

// omittedColumns returns the columns of a table that are not replicated.
func (table *lookedTable) omittedColumns() (omissions []sourcedb.Omission) {
	if table.capture == nil {
		return nil
	}

	d, sent := table.Definition, table.capture.Names()
	for _, column := range d.Columns {
		reason := "the publication has a list of columns. Remove that list"
		switch {
		case slices.Contains(sent, column.Name):
			continue
		case column.Generated == ' ':
		case slices.ContainsFunc(column.Inputs, func(number int64) bool { return number < 0 }):
			reason = "it is generated from the system column tableoid, which the WAL lacks"
		case !d.CanCompute(&column):
			reason = "the connector can't compute a generated column that uses a domain, a composite type or a function of another role"
		case !d.ComputesGenerated:
			reason = "the WAL lacks generated columns. Set replica.generated.columns=compute to add them, which resyncs their tables"
		}
		omissions = append(omissions, sourcedb.Omission{Table: table.Table.ID, Column: column.Name, Reason: reason})
	}
	return omissions
}

// showOmissions passes on what a look has found, together with the columns of the tables that it has found unchanged.
func (t *task) showOmissions(l *look) {
	all := l.omittedTables
	for _, oid := range slices.Sorted(maps.Keys(t.looked)) {
		all = append(all, t.looked[oid].omittedColumns...)
	}
	t.replicas.ShowOmissions(all)
}
