package publications

import (
	"errors"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// A publication that has a partitioned table also has each partition from the moment it is created. But a new partition
// inherits only a primary key, and no other replica identity. So the server would refuse the application's updates of a new
// partition whose root has no primary key.
//
// A pipeline therefore publishes such a table by its leaves, which are the partitions that hold rows, and adds each leaf only
// when it has a replica identity. The stream then names the leaves, and the task sends their changes as those of the root.
// A table whose key has a generated column is published so too, since each of its partitions needs REPLICA IDENTITY FULL.
// The chunks of a hypertable are published in the same way, since a publication never takes them from their root.
//
// The stream lacks what was written to a leaf before it was added, so that leads to a resync of the root. A [Seamless] addition
// does not.

// Seamless describes a leaf that was added to the publication without a gap in its changes.
type Seamless struct {
	Membership uint32 // the OID of its place in the publication
	WasEmpty   bool   // it had never had a row. Otherwise it was published through its root until then
}

// IsPublishedByLeaves reports whether the changes of a replicated table come under the names of its partitions or chunks.
func (c *Coverage) IsPublishedByLeaves(t *server.Table) bool {
	return c.needsLeaves(t) && (t.IsHypertable || !c.Main.Covers(t))
}

func (c *Coverage) needsLeaves(t *server.Table) bool {
	passesIdentityOn := t.HasPrimaryKey && !t.HasGeneratedKey && !t.IsHypertable
	return c.settings.IsReplica && t.IsPartitioned && !passesIdentityOn && c.wants(t)
}

// RootOfLeaf returns the table above or at t that is published by its leaves, or nil. t may be nil.
func (c *Coverage) RootOfLeaf(t *server.Table) *server.Table {
	for ancestor := range t.Lineage() {
		if c.IsPublishedByLeaves(ancestor) {
			return ancestor
		}
	}
	return nil
}

func leavesOf(t *server.Table) []*server.Table {
	return slices.DeleteFunc(t.WithPartitions(), func(member *server.Table) bool { return member.IsPartitioned })
}

// Unpublished returns what has to be added to the main publication for a table: its leaves, or the table itself.
func (c *Coverage) Unpublished(t *server.Table) []*server.Table {
	tables := []*server.Table{t}
	if c.IsPublishedByLeaves(t) {
		tables = leavesOf(t)
	}
	return slices.DeleteFunc(tables, c.Main.Covers)
}

// riskyRoots returns the tables whose new partitions would be published without the replica identity that they need.
func (c *Coverage) riskyRoots() []*server.Table {
	return c.TablesWhere(func(t *server.Table) bool { return c.needsLeaves(t) && !c.IsPublishedByLeaves(t) })
}

// DescribeRiskyRoots returns the problem with the tables whose new partitions the publication would make refuse updates.
func (c *Coverage) DescribeRiskyRoots() Problem {
	roots := slices.DeleteFunc(c.riskyRoots(), func(t *server.Table) bool { return t.HasPrimaryKey })
	if len(roots) == 0 {
		return Problem{}
	}
	return Problem{Text: "the server will refuse each UPDATE and DELETE on a new partition of " + NameSome(roots) +
		", since publication " + c.Main.Name + " has the partitioned table, which has no primary key. Set REPLICA IDENTITY FULL " +
		"in the transaction that creates a partition, or publish the partitions in place of their table"}
}

// replaceRootsByLeaves changes the connector's own publication if it has a table that should be published by its leaves. That
// is one transaction, so the stream loses no change.
func (p *publisher) replaceRootsByLeaves() error {
	if !IsOurs(p.Main) || !p.MayAddTables() {
		return nil
	}

	var problems []error
	for _, root := range p.riskyRoots() {
		if _, isMember := p.Main.Members[root.OID]; !isMember {
			continue
		}

		statements := []string{removalOf(p.Main.Name, root)}
		leaves := slices.DeleteFunc(leavesOf(root), func(leaf *server.Table) bool {
			_, isMember := p.Main.Members[leaf.OID]
			return isMember || leaf.IsUnlogged || !leaf.HasIdentity()
		})
		if len(leaves) > 0 {
			statements = append(statements, AdditionOf(p.Main.Name, leaves))
		}

		err := p.run(strings.Join(statements, "; "))
		if problems = append(problems, err); err == nil {
			for _, leaf := range leavesOf(root) {
				p.seamless[leaf.OID] = Seamless{}
			}
		}
	}
	return errors.Join(problems...)
}

// noteEmptyLeaves is called after tables were published. A leaf whose file is empty then has had no row before.
func (p *publisher) noteEmptyLeaves(added []*server.Table) {
	for _, t := range added {
		if p.RootOfLeaf(t) != nil && p.conn.IsEmpty(t) {
			p.seamless[t.OID] = Seamless{WasEmpty: true}
		}
	}
}

// seamlessAdditions completes what the steps have noted, from the survey after them.
func (p *publisher) seamlessAdditions() map[uint32]Seamless {
	for oid, addition := range p.seamless {
		addition.Membership = p.Main.AddedAs(p.Table(oid))
		p.seamless[oid] = addition
	}
	return p.seamless
}
