package publications

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// Coverage compares the tables that a configuration captures with those that its publications have.
type Coverage struct {
	*server.Survey
	settings *config.Settings

	Main, Inserts *server.Publication // nil if they do not exist

	Seamless map[uint32]Seamless // by the OIDs of the leaves that Publish has just added
}

// Survey reads the tables, the configured publications, and other ones that the stream still names.
func Survey(s *config.Settings, conn *server.Conn, others []string) (*Coverage, error) {
	survey, err := conn.Survey(s.Publication, append([]string{s.InsertPublication()}, others...)...)
	if err == nil && s.IsReplica {
		err = conn.FoldHypertables(survey)
	}
	if err != nil {
		return nil, err
	}

	c := &Coverage{Survey: survey, settings: s, Main: survey.Publications[s.Publication]}
	if p := survey.Publications[s.InsertPublication()]; p != nil && !p.HasUpdates && !p.HasDeletes {
		c.Inserts = p
	}
	return c, nil
}

// PublicationNames returns the publications that a stream should name.
func (c *Coverage) PublicationNames() []string {
	var names []string
	for _, p := range []*server.Publication{c.Main, c.Inserts} {
		if p != nil {
			names = append(names, p.Name)
		}
	}
	return names
}

// PublicationOf returns the first of some publications that sends changes under the name of a table, or nil.
func (c *Coverage) PublicationOf(t *server.Table, names []string) *server.Publication {
	for _, name := range names {
		if p := c.Publications[name]; p.Sends(t) || p != nil && p == c.Main && c.IsPublishedByLeaves(t) {
			return p
		}
	}
	return nil
}

func (c *Coverage) isViaRoot() bool {
	if c.Main != nil && c.settings.Streams {
		return c.Main.IsViaRoot
	}
	return c.settings.IsViaRoot
}

// wants reports whether there should be events under the name of a table. Each row belongs to only one such table.
func (c *Coverage) wants(t *server.Table) bool {
	if !c.settings.IsCaptured(t.ID) || t.IsChunk() {
		return false
	}
	if !c.isViaRoot() {
		return !t.IsPartitioned || t.IsHypertable
	}

	for ancestor := range t.Parent.Lineage() {
		if c.settings.IsCaptured(ancestor.ID) {
			return false
		}
	}
	return true
}

// Readable returns the tables that snapshots read.
func (c *Coverage) Readable() []*server.Table {
	names := c.PublicationNames()
	return c.TablesWhere(func(t *server.Table) bool {
		return c.wants(t) || c.settings.Streams && c.settings.IsCaptured(t.ID) && c.PublicationOf(t, names) != nil
	})
}

// Wanted returns the tables under whose names rows are sent. Each row belongs to one of them.
func (c *Coverage) Wanted() []*server.Table {
	return c.TablesWhere(c.wants)
}

// TablesWhere returns the tables that match.
func (c *Coverage) TablesWhere(matches func(*server.Table) bool) []*server.Table {
	return slices.DeleteFunc(slices.Clone(c.Tables), func(t *server.Table) bool { return !matches(t) })
}

// Missing returns the tables that the main publication lacks, and those that the one for inserts does.
func (c *Coverage) Missing() (forMain, forInserts []*server.Table) {
	for _, t := range c.Tables {
		if c.isOnlyInThroughItsRoot(t) {
			forMain = append(forMain, t)
		}
		if t.IsUnlogged || c.Main.Covers(t) {
			continue
		}

		if c.RootOfLeaf(t) != nil {
			if !t.IsPartitioned && t.HasIdentity() {
				forMain = append(forMain, t)
			}
			continue
		}

		// The partitions of a table with a primary key can all be published, also those that are created later.
		isKeyedRoot := t.IsPartitioned && t.HasPrimaryKey && t.HasIdentity() && c.settings.IsCaptured(t.ID)
		switch {
		case !isKeyedRoot && !c.wants(t) && !c.settings.IsSignalTable(t.ID):
		case t.HasIdentity():
			forMain = append(forMain, t)
		case !c.Inserts.Covers(t) && !c.settings.IsReplica && (!c.wants(t) || c.mayLackIdentity(t)):
			forInserts = append(forInserts, t)
		}
	}
	return forMain, forInserts
}

// isOnlyInThroughItsRoot reports whether a partition would leave the connector's own publication while it is detached.
func (c *Coverage) isOnlyInThroughItsRoot(t *server.Table) bool {
	if t.Parent == nil || !IsOurs(c.Main) || c.Main.IsViaRoot || c.Main.IsForAllTables || !c.Main.Covers(t) {
		return false
	}
	_, isMember := c.Main.Members[t.OID]
	return !isMember && t.IsOwned && t.HasIdentity() && c.wants(t)
}

// unpublished returns the captured tables whose changes no publication sends.
func (c *Coverage) unpublished() []*server.Table {
	names := c.PublicationNames()
	return c.TablesWhere(func(t *server.Table) bool { return c.wants(t) && c.PublicationOf(t, names) == nil })
}

// InsertOnly returns the captured tables that have no replica identity.
func (c *Coverage) InsertOnly() []*server.Table {
	return c.TablesWhere(func(t *server.Table) bool { return c.wants(t) && !t.IsUnlogged && !t.HasIdentity() })
}

// silentRoots returns the captured partitioned tables whose changes come under names that are not captured.
func (c *Coverage) silentRoots() []*server.Table {
	return c.TablesWhere(func(t *server.Table) bool {
		isCaptured := func(table *server.Table) bool { return c.settings.IsCaptured(table.ID) }
		return len(t.Partitions) > 0 && !c.isViaRoot() && isCaptured(t) && !slices.ContainsFunc(t.Partitions, isCaptured)
	})
}

// unloggedPartitions returns the unlogged tables whose rows are sent under the name of their partitioned table.
func (c *Coverage) unloggedPartitions() []*server.Table {
	return c.TablesWhere(func(t *server.Table) bool {
		return t.IsUnlogged && !t.IsPartitioned && slices.ContainsFunc(slices.Collect(t.Parent.Lineage()), c.wants)
	})
}

// mismatchedRoots returns the partitioned tables whose events lack a part of the old row's key.
func (c *Coverage) mismatchedRoots() []*server.Table {
	return c.TablesWhere(func(t *server.Table) bool {
		return t.IsPartitioned && c.wants(t) && t.HasIdentity() && t.MismatchedPartition() != nil
	})
}

// refusingUpdates returns the tables on which the main publication makes updates or deletes fail.
func (c *Coverage) refusingUpdates() []*server.Table {
	if c.Main == nil || !c.Main.HasUpdates && !c.Main.HasDeletes {
		return nil
	}
	return c.TablesWhere(func(t *server.Table) bool { return !t.IsPartitioned && !t.HasIdentity() && c.Main.Covers(t) })
}

// WorkTables returns the tables that are skipped as work tables.
func (c *Coverage) WorkTables() (skipped []sourcedb.TableID) {
	for _, t := range c.Tables {
		if c.settings.SkipsAsWorkTable(t.ID) {
			skipped = append(skipped, t.ID)
		}
	}
	return skipped
}

// Resolve returns the table of a job, or nil if it is gone or no longer captured. It makes the job follow a table that was renamed,
// unless another one has its name now.
func (c *Coverage) Resolve(job *sourcedb.Job) *server.Table {
	t := c.TableNamed(job.Table)
	if t == nil {
		t = c.Table(job.TableNumber)
	}
	if t == nil || !c.settings.IsCaptured(t.ID) {
		return nil
	}

	if t.ID != job.Table {
		job.UseOrder("") // it has another topic
	}
	job.Table, job.TableNumber = t.ID, t.OID
	return t
}

// WithRotated adds a job for each table that was renamed, and whose job now means the table that has taken its name.
func (c *Coverage) WithRotated(jobs cdc.Jobs) (all cdc.Jobs) {
	for _, job := range jobs {
		all = append(all, job)

		t := c.Table(job.TableNumber)
		if t == nil || t.ID == job.Table || c.TableNamed(job.Table) == nil || !job.IsAutomatic() {
			continue
		}

		rotated := sourcedb.Job{Table: t.ID, TableNumber: t.OID, SignalID: job.SignalID}
		if !slices.ContainsFunc(jobs, rotated.IsSame) {
			all = append(all, rotated)
		}
	}
	return all
}

// NameSome returns the names of the first few tables, for a message.
func NameSome(tables []*server.Table) string {
	const maxNamed = 5

	var names []string
	for _, t := range tables[:min(len(tables), maxNamed)] {
		names = append(names, t.ID.String())
	}
	if len(tables) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), len(tables)-maxNamed)
	}
	return strings.Join(names, ", ")
}

// RelativesOf returns the tables that a table is a partition of, and its own partitions. Their rows are the same.
func (c *Coverage) RelativesOf(oid uint32) (relatives []sourcedb.TableID) {
	table := c.Table(oid)
	if table == nil {
		return nil
	}

	for ancestor := range table.Parent.Lineage() {
		relatives = append(relatives, ancestor.ID)
	}
	for partitions := slices.Clone(table.Partitions); len(partitions) > 0; partitions = partitions[1:] {
		relatives = append(relatives, partitions[0].ID)
		partitions = append(partitions, partitions[0].Partitions...)
	}
	return relatives
}
