package publications

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
	"github.com/penstockio/penstock/internal/pipeline/tablelimit"
)

// withoutIdentity returns the table and those of its partitions that need REPLICA IDENTITY FULL, so that the WAL has the
// old rows that a table stream needs.
func withoutIdentity(t *server.Table) []*server.Table {
	isNotFull := func(member *server.Table) bool { return member.Identity != pgoutput.IdentityFull }

	// The stream lacks a generated column of the key, so that has to be computed from the rest of the old row.
	needsWholeRows := t.Identity == pgoutput.IdentityFull && !t.HasPrimaryKey || t.HasGeneratedKey
	isWhole := !isNotFull(t) && t.FirstLeaf(isNotFull) == nil
	if t.HasIdentity() && t.MismatchedPartition() == nil && (!needsWholeRows || isWhole) {
		return nil
	}

	if t.IsHypertable { // TimescaleDB passes the replica identity on to the chunks
		return []*server.Table{t}
	}
	return slices.DeleteFunc(t.WithPartitions(), func(member *server.Table) bool { return !isNotFull(member) })
}

func (c *Coverage) needsFullIdentity(t *server.Table) bool {
	for root := range t.Lineage() {
		if c.wants(root) && !root.IsUnlogged {
			return slices.Contains(withoutIdentity(root), t)
		}
	}
	return false
}

// WillPublish reports whether the connector is about to publish a table by itself.
func (c *Coverage) WillPublish(t *server.Table) bool {
	getsIdentity := t.HasIdentity() || c.settings.ReplicaIdentity == "auto" && len(withoutIdentity(t)) > 0
	return c.MayAddTables() && t.IsOwned && !t.IsUnlogged && getsIdentity && !c.Main.Covers(t)
}

// DescribeUnreplicable returns why the WAL lacks changes that a table stream needs. p sends the table, or is nil.
func (c *Coverage) DescribeUnreplicable(t *server.Table, p *server.Publication) Problem {
	if unlogged := t.FirstLeaf(func(leaf *server.Table) bool { return leaf.IsUnlogged }); unlogged != nil {
		statement := "ALTER TABLE " + server.QuoteTable(unlogged.ID) + " SET LOGGED"
		return Problem{Text: fmt.Sprintf("table %s is unlogged. Leave it out, or run %s", unlogged.ID, statement), Statement: statement}
	}

	if t.IsCompressed {
		return Problem{Text: fmt.Sprintf("hypertable %s has compression enabled, and the WAL lacks changes of compressed rows. "+
			"Leave it out, or decompress its chunks and turn compression off", t.ID)}
	}

	var statements []string
	for _, member := range withoutIdentity(t) {
		statements = append(statements, FullIdentitySQL(member))
	}
	statement := strings.Join(statements, "; ")

	var text string
	switch {
	case statement != "" && t.IsOwned && c.settings.ReplicaIdentity == "auto":
		text = fmt.Sprintf("table %s has no usable replica identity yet. The pipeline keeps trying to set one, but it does not wait "+
			"while other transactions use the table. To set it yourself, run %.1000s", t.ID, statement)
	case statement != "" && t.HasGeneratedKey:
		text = fmt.Sprintf("the key of table %s has a generated column, which the WAL lacks. To have it computed, set "+
			"replica_identity: auto, or run %.1000s", t.ID, statement)
	case statement != "":
		text = fmt.Sprintf("table %s has no usable replica identity, so the WAL lacks its updates and deletes. Give it a primary "+
			"key, or set replica_identity: auto, or run %.1000s", t.ID, statement)
	case !t.HasIdentity():
		text = fmt.Sprintf("table %s has no usable replica identity. %s", t.ID, c.IdentityAdvice(t))
	case p == nil:
		statement = AdditionOf(c.settings.Publication, c.Unpublished(t))
		text = fmt.Sprintf("table %s is not published. Unless the connector does so soon, let its owner run %.1000s", t.ID, statement)
	case !p.HasInserts || !p.HasUpdates || !p.HasDeletes || !p.HasTruncates:
		statement = "ALTER PUBLICATION " + server.QuoteName(p.Name) + " SET (publish = 'insert, update, delete, truncate')"
		text = fmt.Sprintf("publication %s leaves out some changes of table %s. Run %s", p.Name, t.ID, statement)
	}
	return Problem{Text: text, Statement: statement}
}

// CheckTableCount returns an error if a pipeline would have too many tables.
func (c *Coverage) CheckTableCount() error {
	if !c.settings.IsReplica || len(c.Tables) <= connectapi.MaxTables {
		return nil
	}
	return tablelimit.Check(c.settings.CompiledRules(), c.Wanted(), func(t *server.Table) tablestream.Name {
		return tablestream.Name{Namespace: t.ID.Namespace, Table: t.ID.Name}
	})
}
