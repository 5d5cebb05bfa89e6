package publications

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// Problem is something that a user should fix in the database. The zero value is none.
type Problem struct {
	Text      string
	Statement string // that fixes it, or a part of it; may be empty
}

// refusedError is the error for a statement that the connector may not run, but a user can.
type refusedError struct {
	error
	statement string
}

func (e *refusedError) Unwrap() error {
	return e.error
}

// RemedyFor returns the remedy for an error, which may be nil.
func RemedyFor(err error) connectapi.Remedy {
	if refused, ok := errors.AsType[*refusedError](err); ok {
		return relational.Run(refused.statement)
	}
	return relational.NoRemedy
}

// DescribeUnpublished returns the problem with the captured tables whose changes are not sent.
func (c *Coverage) DescribeUnpublished() Problem {
	var texts, statements []string
	var unlogged, hidden, absent []*server.Table
	for _, t := range c.unpublished() {
		switch {
		case t.IsUnlogged:
			unlogged = append(unlogged, t)
		case c.Main.Covers(t) || c.Inserts.Covers(t):
			hidden = append(hidden, t)
		case !c.MayAddTables():
			absent = append(absent, t)
		}
	}

	unlogged = append(unlogged, c.unloggedPartitions()...)

	if len(absent) > 0 {
		// The server would refuse the updates of a published table without a replica identity.
		if !slices.ContainsFunc(absent, func(t *server.Table) bool { return !t.HasIdentity() }) {
			statements = append(statements, AdditionOf(c.settings.Publication, absent[:min(len(absent), 5)]))
		}
		texts = append(texts, fmt.Sprintf("no changes are sent of %s, since publication %s does not have them. Leave them out with "+
			"table.include.list, or set publication.autocreate.mode=filtered, or give them a replica identity and run %s",
			NameSome(absent), c.settings.Publication, AdditionOf(c.settings.Publication, absent[:min(len(absent), 5)])))
	}
	if len(unlogged) > 0 {
		statements = append(statements, "ALTER TABLE "+server.QuoteTable(unlogged[0].ID)+" SET LOGGED")
		texts = append(texts, fmt.Sprintf("no changes are sent of %s, since they are unlogged. Leave them out, or run ALTER TABLE %s "+
			"SET LOGGED", NameSome(unlogged), server.QuoteTable(unlogged[0].ID)))
	}
	if len(hidden) > 0 {
		texts = append(texts, fmt.Sprintf("no changes are sent of %s, since the publication sends them under the name of their "+
			"partitioned table. Capture that one", NameSome(hidden)))
	}
	texts = append(texts, c.describeRoots()...)
	return Problem{strings.Join(texts, ". Also, "), strings.Join(statements, "; ")}
}

// describeRoots returns the problems with the captured partitioned tables whose changes are not sent, or not whole.
func (c *Coverage) describeRoots() (texts []string) {
	if roots := c.silentRoots(); len(roots) > 0 {
		texts = append(texts, fmt.Sprintf("no rows are sent of %s, since they come under the names of the partitions. Capture "+
			"those, or set publish.via.partition.root=true; if the publication exists, also run ALTER PUBLICATION %s SET "+
			"(publish_via_partition_root = true)", NameSome(roots), server.QuoteName(c.settings.Publication)))
	}
	if roots := c.mismatchedRoots(); len(roots) > 0 {
		texts = append(texts, fmt.Sprintf("deletes and changes of keys are incomplete for %s, since the WAL has other columns of "+
			"old rows than the partitioned table names. Give it and its partitions, such as %s, the same key and replica identity",
			NameSome(roots), roots[0].MismatchedPartition().ID))
	}
	return texts
}

// DescribeRefusedUpdates returns the problem with the tables whose updates the publication makes fail.
func (c *Coverage) DescribeRefusedUpdates() Problem {
	tables := c.refusingUpdates()
	if len(tables) == 0 {
		return Problem{}
	}

	p := Problem{Text: fmt.Sprintf("the server refuses each UPDATE and DELETE on %s, since they are in publication %s and "+
		"have no replica identity. %s", NameSome(tables), c.Main.Name, c.IdentityAdvice(tables[0]))}
	if tables[0].UnsentColumn == "" {
		p.Statement = FullIdentitySQL(tables[0])
	}
	return p
}

// IdentityAdvice returns the sentences that tell a user how to give a table a replica identity.
func (c *Coverage) IdentityAdvice(t *server.Table) string {
	if t.UnsentColumn == "" {
		return "Give " + t.ID.String() + " a primary key and REPLICA IDENTITY DEFAULT, or run " + FullIdentitySQL(t)
	}
	return fmt.Sprintf("That of %s does not count, since its generated column %s is not published. If that is virtual, give the "+
		"table a primary key and REPLICA IDENTITY DEFAULT. If it is stored, run %s",
		t.ID, t.UnsentColumn, GeneratedColumnsSQL(c.settings.Publication))
}

// DescribeMissingOperations returns the problem with a publication that lacks an operation which is not skipped.
func (c *Coverage) DescribeMissingOperations() Problem {
	p := c.Main
	if p == nil {
		return Problem{}
	}
	lacks := func(op sourcedb.Operation, isPublished bool) bool {
		return !isPublished && !slices.Contains(c.settings.SkippedOperations, string(op))
	}
	lacksRows := lacks(sourcedb.Create, p.HasInserts) || lacks(sourcedb.Update, p.HasUpdates) || lacks(sourcedb.Delete, p.HasDeletes)
	if !lacksRows && !lacks(sourcedb.Truncate, p.HasTruncates) {
		return Problem{}
	}

	statement := "ALTER PUBLICATION " + server.QuoteName(p.Name) + " SET (publish = 'insert, update, delete, truncate')"
	text := fmt.Sprintf("publication %s leaves out inserts, updates, deletes or truncates. If that is meant, list them in "+
		"skipped.operations, as c, u, d or t. Otherwise run %s", p.Name, statement)
	return Problem{text, statement}
}
