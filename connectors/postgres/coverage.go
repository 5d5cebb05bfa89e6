package postgres

import (
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// coverage compares the tables that a configuration captures with those that its publications have.
type coverage struct {
	*server.Survey
	settings *settings

	main, inserts *server.Publication // nil if they do not exist
}

// survey reads the tables, the configured publications, and other ones that the stream still names.
func (s *settings) survey(conn *server.Conn, others []string) (*coverage, error) {
	survey, err := conn.Survey(s.Publication, append([]string{s.insertPublication()}, others...)...)
	if err != nil {
		return nil, err
	}

	c := &coverage{Survey: survey, settings: s, main: survey.Publications[s.Publication]}
	if p := survey.Publications[s.insertPublication()]; p != nil && !p.HasUpdates && !p.HasDeletes {
		c.inserts = p
	}
	return c, nil
}

// publicationNames returns the publications that a stream should name.
func (c *coverage) publicationNames() []string {
	var names []string
	for _, p := range []*server.Publication{c.main, c.inserts} {
		if p != nil {
			names = append(names, p.Name)
		}
	}
	return names
}

// publicationOf returns the first of some publications that sends changes under the name of a table, or nil.
func (c *coverage) publicationOf(t *server.Table, names []string) *server.Publication {
	for _, name := range names {
		if p := c.Publications[name]; p.Sends(t) {
			return p
		}
	}
	return nil
}

func (c *coverage) isViaRoot() bool {
	if c.main != nil && c.settings.Streams {
		return c.main.IsViaRoot
	}
	return c.settings.IsViaRoot
}

// wants reports whether there should be events under the name of a table. Each row belongs to only one such table.
func (c *coverage) wants(t *server.Table) bool {
	if !c.settings.captures(t.ID) {
		return false
	}
	if !c.isViaRoot() {
		return !t.IsPartitioned
	}

	for ancestor := range t.Parent.Lineage() {
		if c.settings.captures(ancestor.ID) {
			return false
		}
	}
	return true
}

// readable returns the tables that snapshots read.
func (c *coverage) readable() []*server.Table {
	names := c.publicationNames()
	return c.tablesWhere(func(t *server.Table) bool {
		return c.wants(t) || c.settings.Streams && c.settings.captures(t.ID) && c.publicationOf(t, names) != nil
	})
}

func (c *coverage) tablesWhere(matches func(*server.Table) bool) []*server.Table {
	return slices.DeleteFunc(slices.Clone(c.Tables), func(t *server.Table) bool { return !matches(t) })
}

// missing returns the tables that the main publication lacks, and those that the one for inserts does.
func (c *coverage) missing() (forMain, forInserts []*server.Table) {
	for _, t := range c.Tables {
		if c.isOnlyInThroughItsRoot(t) {
			forMain = append(forMain, t)
		}
		if t.IsUnlogged || c.main.Covers(t) {
			continue
		}

		// The partitions of a table with a primary key can all be published, also those that are created later.
		isKeyedRoot := t.IsPartitioned && t.HasPrimaryKey && t.HasIdentity() && c.settings.captures(t.ID)
		switch {
		case !isKeyedRoot && !c.wants(t) && !c.settings.IsSignalTable(t.ID):
		case t.HasIdentity():
			forMain = append(forMain, t)
		case !c.inserts.Covers(t):
			forInserts = append(forInserts, t)
		}
	}
	return forMain, forInserts
}

// isOnlyInThroughItsRoot reports whether a partition would leave the connector's own publication while it is detached.
func (c *coverage) isOnlyInThroughItsRoot(t *server.Table) bool {
	if t.Parent == nil || !isOurs(c.main) || c.main.IsViaRoot || c.main.IsForAllTables || !c.main.Covers(t) {
		return false
	}
	_, isMember := c.main.Members[t.OID]
	return !isMember && t.IsOwned && t.HasIdentity() && c.wants(t)
}

// unpublished returns the captured tables whose changes no publication sends.
func (c *coverage) unpublished() []*server.Table {
	names := c.publicationNames()
	return c.tablesWhere(func(t *server.Table) bool { return c.wants(t) && c.publicationOf(t, names) == nil })
}

// insertOnly returns the captured tables that have no replica identity.
func (c *coverage) insertOnly() []*server.Table {
	return c.tablesWhere(func(t *server.Table) bool { return c.wants(t) && !t.IsUnlogged && !t.HasIdentity() })
}

// silentRoots returns the captured partitioned tables whose changes come under names that are not captured.
func (c *coverage) silentRoots() []*server.Table {
	return c.tablesWhere(func(t *server.Table) bool {
		isCaptured := func(table *server.Table) bool { return c.settings.captures(table.ID) }
		return len(t.Partitions) > 0 && !c.isViaRoot() && isCaptured(t) && !slices.ContainsFunc(t.Partitions, isCaptured)
	})
}

// unloggedPartitions returns the unlogged tables whose rows are sent under the name of their partitioned table.
func (c *coverage) unloggedPartitions() []*server.Table {
	return c.tablesWhere(func(t *server.Table) bool {
		return t.IsUnlogged && !t.IsPartitioned && slices.ContainsFunc(slices.Collect(t.Parent.Lineage()), c.wants)
	})
}

// mismatchedRoots returns the partitioned tables whose events lack a part of the old row's key.
func (c *coverage) mismatchedRoots() []*server.Table {
	return c.tablesWhere(func(t *server.Table) bool {
		return t.IsPartitioned && c.wants(t) && t.HasIdentity() && t.MismatchedPartition() != nil
	})
}

// refusingUpdates returns the tables on which the main publication makes updates or deletes fail.
func (c *coverage) refusingUpdates() []*server.Table {
	if c.main == nil || !c.main.HasUpdates && !c.main.HasDeletes {
		return nil
	}
	return c.tablesWhere(func(t *server.Table) bool { return !t.IsPartitioned && !t.HasIdentity() && c.main.Covers(t) })
}

// workTables returns the tables that are skipped as work tables.
func (c *coverage) workTables() (skipped []cdc.TableID) {
	for _, t := range c.Tables {
		if c.settings.skipsWorkTable(t.ID) {
			skipped = append(skipped, t.ID)
		}
	}
	return skipped
}

// resolve returns the table of a job, or nil if it is gone or no longer captured. It makes the job follow a table that was renamed,
// unless another one has its name now.
func (c *coverage) resolve(job *cdc.Job) *server.Table {
	t := c.TableNamed(job.Table)
	if t == nil {
		t = c.Table(job.TableNumber)
	}
	if t == nil || !c.settings.captures(t.ID) {
		return nil
	}

	if t.ID != job.Table {
		job.UseOrder("") // it has another topic
	}
	job.Table, job.TableNumber = t.ID, t.OID
	return t
}

// withRotated adds a job for each table that was renamed, and whose job now means the table that has taken its name.
func (c *coverage) withRotated(jobs cdc.Jobs) (all cdc.Jobs) {
	for _, job := range jobs {
		all = append(all, job)

		t := c.Table(job.TableNumber)
		if t == nil || t.ID == job.Table || c.TableNamed(job.Table) == nil || !job.IsAutomatic() {
			continue
		}

		rotated := cdc.Job{Table: t.ID, TableNumber: t.OID, SignalID: job.SignalID}
		if !slices.ContainsFunc(jobs, rotated.IsSame) {
			all = append(all, rotated)
		}
	}
	return all
}

// nameSome returns the names of the first few tables, for a message.
func nameSome(tables []*server.Table) string {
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
