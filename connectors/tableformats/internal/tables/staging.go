package tables

import (
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// StagingBranch has the rows that are to replace those of the main branch. It begins empty, and has a schema of its own.
const StagingBranch = "penstock-staging"

// Schema returns the schema by which the branch is written.
func (t *Table) Schema() *iceberg.Schema {
	if t.schema != nil {
		return t.schema
	}

	if head := t.Head(); t.Branch == StagingBranch && head != nil && head.SchemaID != nil {
		for _, schema := range t.Metadata().Schemas() {
			if schema.ID == *head.SchemaID {
				return schema
			}
		}
	}
	return t.Table.Schema()
}

// NewSchema returns a schema for [Change.Schema]. If the table has had an equal one, it returns that, as the catalog would.
func (t *Table) NewSchema(identifiers []int, columns []iceberg.NestedField) *iceberg.Schema {
	schema := iceberg.NewSchemaWithIdentifiers(0, identifiers, columns...)
	for _, earlier := range t.Metadata().Schemas() {
		if earlier.Equals(schema) {
			return earlier
		}
		schema.ID = max(schema.ID, earlier.ID+1)
	}
	return schema
}

// WithSchema returns the table as it is read and written with a schema, unless that is nil.
func (t *Table) WithSchema(schema *iceberg.Schema) *Table {
	if schema == nil {
		return t
	}
	other := *t
	other.schema = schema
	return &other
}

// Staging returns the same version of the table at its staging branch.
func (t *Table) Staging() *Table {
	other := *t
	other.Branch = StagingBranch
	return &other
}

// Main returns the same version of the table at its main branch.
func (t *Table) Main() *Table {
	other := *t
	other.Branch = table.MainBranch
	return &other
}

// HasBranches reports whether the table can have other branches than the main one. In Nessie it can't, since that has branches of
// the whole catalog instead.
func (t *Table) HasBranches() bool { return t.Properties()["nessie.catalog.content-id"] == "" }

// branchRequirements returns the requirements that neither branch of a replica has moved.
func (t *Table) branchRequirements() (requirements []table.Requirement) {
	branches := []string{table.MainBranch}
	if t.HasBranches() {
		branches = append(branches, StagingBranch)
	}

	for _, branch := range branches {
		var expected *int64
		if head := t.SnapshotByName(branch); head != nil {
			expected = &head.SnapshotID
		}
		requirements = append(requirements, table.AssertRefSnapshotID(branch, expected))
	}
	return requirements
}

// replicaUpdates returns what commits a snapshot of a replica.
func (t *Table) replicaUpdates(change Change, snapshot *table.Snapshot) (updates []table.Update, requirements []table.Requirement) {
	requirements = append(t.branchRequirements(),
		table.AssertCurrentSchemaID(t.Table.Schema().ID), table.AssertLastAssignedFieldID(t.Metadata().LastColumnID()),
		table.AssertDefaultSpecID(t.Metadata().DefaultPartitionSpec()))

	branch := t.Branch
	if change.Schema != nil {
		updates = append(updates, table.NewAddSchemaUpdate(change.Schema))
	}
	if change.Publishes || change.EndsStaging {
		branch, updates = table.MainBranch, append(updates, table.NewRemoveSnapshotRefUpdate(StagingBranch))
	}

	schema := t.WithSchema(change.Schema).Schema()
	before, after := t.specUpdates(change, schema)
	if updates = append(updates, before...); branch == table.MainBranch && schema.ID != t.Table.Schema().ID {
		updates = append(updates, table.NewSetCurrentSchemaUpdate(schema.ID))
	}
	if len(before) > 0 {
		requirements = append(requirements, table.AssertLastAssignedPartitionID(valueOf(t.Metadata().LastPartitionSpecID())))
	}

	updates = append(append(updates, after...),
		table.NewAddSnapshotUpdate(snapshot), t.moveBranch(branch, snapshot.SnapshotID), table.NewSetPropertiesUpdate(change.TableProperties))
	if !change.Publishes {
		return updates, requirements
	}

	obsolete := t.stagedSnapshots()
	if len(t.SpecsToRemove(schema)) > 0 {
		obsolete = t.Metadata().Snapshots()
	}
	var ids []int64
	for _, s := range obsolete {
		ids = append(ids, s.SnapshotID)
	}
	if len(ids) > 0 {
		updates = append(updates, table.NewRemoveSnapshotsUpdate(ids, false))
	}
	return updates, requirements
}
