package postgres

import (
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres/internal/conditions"
	"github.com/penstockio/penstock/connectors/postgres/internal/offsets"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// noteContents stores in the offset what the streamed tables look like, and has those sent again whose older rows DDL has changed
// since the last time. conn must be in a snapshot.
func (t *task) noteContents(conn *server.Conn) error {
	tables := t.coverage.TablesWhere(func(table *server.Table) bool {
		return t.settings.IsCaptured(table.ID) && t.coverage.PublicationOf(table, t.offset.Publications) != nil
	})
	var oids []uint32
	for _, table := range tables {
		for _, member := range table.WithPartitions() {
			oids = append(oids, member.OID)
		}
	}

	storage, err := conn.StorageOf(oids...)
	if err != nil {
		return err
	}
	labels, err := conn.Labels()
	if err != nil {
		return err
	}

	rewritten := t.offset.Contents.Rewritten(storage, labels)
	for _, table := range tables {
		if slices.ContainsFunc(table.WithPartitions(), func(member *server.Table) bool { return rewritten[member.OID] }) {
			t.resend(table)
		}
	}
	t.offset.Contents = offsets.NewContents(storage, labels)
	return nil
}

// resend queues a snapshot of a table whose older rows DDL has changed. If it must not or cannot, it tells the user.
func (t *task) resend(table *server.Table) {
	const cause = "DDL may have given the older rows of a table other values or columns, and it is not sent again, since "
	s, o := t.settings, &t.offset
	job := sourcedb.Job{Table: table.ID, TableNumber: table.OID, SignalID: sourcedb.SchemaChangeSignal}
	if i := slices.IndexFunc(o.IncrementalJobs, job.IsSame); i >= 0 {
		job.SignalID = o.IncrementalJobs[i].SignalID // it begins again, and its sender may wait for its end
	}
	isAboutToBeRead := slices.ContainsFunc(o.ConsistentJobs, func(other sourcedb.Job) bool { return job.IsSame(other) && !other.HasBegun() })

	switch {
	case s.IsOutbox(table.ID), isAboutToBeRead:
	case !table.HasKey: // a snapshot would add its rows to the old ones
		t.status.ShowWrongRows(relational.CodeTableRewritten, table.ID, relational.Rebuild, cause+"it has no key")
	case job.SignalID != sourcedb.SchemaChangeSignal:
		t.queueAgain(job)
	case s.SelectFor(table.ID) != "":
		t.status.ShowLoss(relational.CodeTableRewritten, subjectOf(table), relational.Resync, table.ID.String()+": "+cause+
			"snapshot.select.statement.overrides limits its rows. Check that key, and run "+
			cdc.SnapshotCommand(s.ConnectorName(), table.ID.String())+" --blocking")
	case !s.ResendsAfterDDL(table.ID, s.ReadsRows):
		t.status.ShowWrongRows(relational.CodeTableRewritten, table.ID, relational.Resync, cause+"reload.after.schema.change is not true")
	case !slices.Concat(o.ConsistentJobs, o.IncrementalJobs, cdc.Jobs{job}).FitIntoOffset():
		t.status.ShowWrongRows(relational.CodeTableRewritten, table.ID, relational.Resync, cause+"too many wait")
	default:
		t.queueAgain(job)
	}
}

func (t *task) queueAgain(job sourcedb.Job) {
	t.log.Info("a table is sent again, since a schema change has altered its rows", "table", job.Table.String())
	t.offset.IncrementalJobs = t.offset.IncrementalJobs.Add(job)
	t.driver.RestartIncremental()
}

func subjectOf(table *server.Table) connectapi.Subject {
	return connectapi.Subject{Table: table.ID.String()}
}

// JobDone implements [cdc.JobObserver].
func (t *task) JobDone(job sourcedb.Job) {
	t.status.ResolveReplaced(job, conditions.OperationsMissed, conditions.ReplicaIdentityLost, conditions.SnapshotRepeated,
		conditions.TableWasUnpublished)
}
