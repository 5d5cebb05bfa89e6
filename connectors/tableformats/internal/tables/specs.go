package tables

import (
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/replica"
)

// A replica's schema can lose a column that a partition field comes from. Iceberg's Java library binds every partition spec of a
// table to the current schema, and reads no table whose default spec lacks a column, or in which any spec has a field with
// the name of another column. So such a schema only becomes the current one with the rows of the staging branch, in a commit that
// also replaces the default spec, and removes the specs that do not fit together with the snapshots that may use them.
//
// A catalog takes no spec for columns that the current schema lacks. Therefore the staging branch is written without partitions
// until then.

// Fits reports whether readers can bind a partition spec to a schema.
func Fits(spec iceberg.PartitionSpec, schema *iceberg.Schema) bool {
	for _, field := range spec.Fields() {
		if isNameTaken(field, schema) {
			return false
		}
	}
	return HasSources(spec, schema)
}

// HasSources reports whether a schema has the columns that a partition spec is computed from.
func HasSources(spec iceberg.PartitionSpec, schema *iceberg.Schema) bool {
	for _, field := range spec.Fields() {
		if _, exists := schema.FindFieldByID(field.FirstSourceID()); !exists {
			return false
		}
	}
	return true
}

func isNameTaken(field iceberg.PartitionField, schema *iceberg.Schema) bool {
	column, exists := schema.FindFieldByName(field.Name)
	return exists && column.ID != field.FirstSourceID()
}

// SpecByID returns a partition spec of the table, or nil.
func (t *Table) SpecByID(id int) *iceberg.PartitionSpec {
	if t.addedSpec != nil && t.addedSpec.ID() == id {
		return t.addedSpec
	}
	return t.Metadata().PartitionSpecByID(id)
}

// WithSpec returns the table as it is written with a partition spec, which [Change.Spec] must then name. Unless the table has
// the spec, the commit adds it.
func (t *Table) WithSpec(spec *iceberg.PartitionSpec) *Table {
	other := *t
	other.addedSpec = spec
	return &other
}

// BranchSpec returns the partition spec for new files of a replica's branch.
func (t *Table) BranchSpec() iceberg.PartitionSpec {
	if t.Branch != StagingBranch || Fits(t.Spec(), t.Schema()) {
		return t.Spec()
	}
	return numbered(t.Metadata().PartitionSpecs(), nil)
}

// numbered returns a spec with the id that a catalog gives it in a table with some specs.
func numbered(specs []iceberg.PartitionSpec, fields []iceberg.PartitionField) iceberg.PartitionSpec {
	wanted, id := iceberg.NewPartitionSpecID(0, fields...), 0
	for _, spec := range specs {
		if spec.CompatibleWith(&wanted) {
			return spec
		}
		id = max(id, spec.ID()+1)
	}
	return iceberg.NewPartitionSpecID(id, fields...)
}

// Misfits returns the ids of the table's partition specs that do not fit a schema.
func (t *Table) Misfits(schema *iceberg.Schema) (ids []int) {
	for _, spec := range t.Metadata().PartitionSpecs() {
		if !Fits(spec, schema) {
			ids = append(ids, spec.ID())
		}
	}
	return ids
}

// SpecsToRemove returns the misfits of a schema that is to become the current one. It returns none if the default spec fits, and
// the others did not fit the present schema either, since another engine may have left them.
func (t *Table) SpecsToRemove(schema *iceberg.Schema) []int {
	misfits := t.Misfits(schema)
	if Fits(t.Spec(), schema) && !slices.ContainsFunc(misfits, func(id int) bool { return Fits(*t.SpecByID(id), t.Table.Schema()) }) {
		return nil
	}
	return misfits
}

// PublishedSpec returns the default partition spec that the table has once its staging branch is the main one. A field whose
// column was replaced follows it if its transform takes the new type, and is dropped otherwise.
func (t *Table) PublishedSpec() iceberg.PartitionSpec {
	schema, before := t.Schema(), t.Spec()
	if Fits(before, schema) {
		return before
	}

	var fields []iceberg.PartitionField
	lastID := valueOf(t.Metadata().LastPartitionSpecID())
	for _, field := range before.Fields() {
		column, exists := schema.FindFieldByID(field.FirstSourceID())
		if !exists {
			column, exists = schema.FindFieldByName(t.formerName(field.FirstSourceID()))
		}
		if !exists || !field.Transform.CanTransform(column.Type) {
			continue
		}

		next := iceberg.PartitionField{SourceIDs: []int{column.ID}, FieldID: field.FieldID, Name: field.Name, Transform: field.Transform}
		for isNameTaken(next, schema) {
			next.Name += "_"
		}
		if column.ID != field.FirstSourceID() || next.Name != field.Name {
			lastID++
			next.FieldID = lastID
		}
		fields = append(fields, next)
	}

	remaining := slices.DeleteFunc(t.specsWithUnpartitioned(), func(spec iceberg.PartitionSpec) bool { return !Fits(spec, schema) })
	return numbered(remaining, fields)
}

func (t *Table) specsWithUnpartitioned() []iceberg.PartitionSpec {
	specs := slices.Clone(t.Metadata().PartitionSpecs())
	return append(specs, numbered(specs, nil))
}

// formerName returns the last name that a column has had.
func (t *Table) formerName(id int) string {
	if name, exists := t.Table.Schema().FindColumnName(id); exists {
		return name
	}
	for _, schema := range slices.Backward(t.Metadata().Schemas()) {
		if name, exists := schema.FindColumnName(id); exists {
			return name
		}
	}
	return ""
}

// schemaFor returns the schema with which the manifests of a partition spec are written.
func (t *Table) schemaFor(spec iceberg.PartitionSpec) *iceberg.Schema {
	if HasSources(spec, t.Schema()) {
		return t.Schema()
	}
	for _, schema := range slices.Backward(t.Metadata().Schemas()) {
		if HasSources(spec, schema) {
			return schema
		}
	}
	return t.Schema()
}

// CheckRefs returns a [replica.BlockedError] if a schema would cost the table a tag, or a branch that somebody else has made.
func (t *Table) CheckRefs(schema *iceberg.Schema) error {
	if len(t.SpecsToRemove(schema)) == 0 {
		return nil
	}
	for name, ref := range t.Metadata().Refs() {
		if ref.Type == table.TagRef {
			return &replica.BlockedError{Err: fmt.Errorf("a partition column of table %s is dropped or replaced, after which "+
				"Iceberg could not read its tag %s. Copy the rows of that if you need them, and remove the tag with "+
				"penstock pipeline tag PIPELINE %[2]s --remove", t.Name, name)}
		}
		if name != table.MainBranch && name != StagingBranch {
			return &replica.BlockedError{Err: fmt.Errorf("a partition column of table %s is dropped or replaced, after which "+
				"Iceberg could not read its branch %s. Copy the rows of that if you need them, and drop it", t.Name, name)}
		}
	}
	return nil
}

// specUpdates returns the updates that go before and after the one that makes a schema the current one.
func (t *Table) specUpdates(change Change, schema *iceberg.Schema) (before, after []table.Update) {
	if !hasSortColumns(t.SortOrder(), schema) && (change.Publishes || t.Branch == table.MainBranch) {
		before, _ = t.orderUpdates(nil) // only fields can be wrong
	}

	misfits := t.SpecsToRemove(schema)
	switch {
	case !change.Publishes && change.Spec != nil && t.Metadata().PartitionSpecByID(change.Spec.ID()) == nil:
		return append(before, table.NewAddPartitionSpecUpdate(change.Spec, false)), nil
	case !change.Publishes || len(misfits) == 0:
		return before, nil
	}

	if !Fits(t.Spec(), schema) {
		unpartitioned := numbered(t.Metadata().PartitionSpecs(), nil)
		before = append(before, table.NewAddPartitionSpecUpdate(&unpartitioned, false), table.NewSetDefaultSpecUpdate(unpartitioned.ID()))
		after = append(after, table.NewAddPartitionSpecUpdate(change.Spec, false), table.NewSetDefaultSpecUpdate(change.Spec.ID()))
	}
	return append(before, table.NewRemoveSpecUpdate(misfits)), after
}

func hasSortColumns(order table.SortOrder, schema *iceberg.Schema) bool {
	for _, field := range order.Fields() {
		if _, exists := schema.FindFieldByID(field.FirstSourceID()); !exists {
			return false
		}
	}
	return true
}
