package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgoutput"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

// The rows in the stream do not always have the columns of the table that a pipeline replicates. A partition that is published by
// itself may have them in another order than its root, and the stream lacks generated columns before PostgreSQL 18, and virtual
// ones always. An arrangement turns such a row into one of the replicated table, so that the rest of the task sees no difference.
//
// It is made from the catalog, which may be newer than the row. So it is only used if the catalog still begins with the columns
// that the stream has named. Otherwise the table is resynced.

// arrangement says where the values of a replicated table come from.
type arrangement struct {
	places   []int // for each column, its index in the stream's rows, or -1 if it is computed
	computed []computedColumn

	generator *server.Generator // nil if no column is computed
	inputs    []int             // the columns that it takes

	old, new pgoutput.Tuple // reused
}

type computedColumn struct {
	index  int
	inputs []int
}

// errUnarranged means that the catalog no longer tells how the rows of the stream belong to their table.
var errUnarranged = errors.New("the table was altered after the change")

// asRoot returns the relation of a leaf under the identity of the replicated table that it belongs to. It returns other
// relations as they are.
func (s *stream) asRoot(r *pgoutput.Relation) *pgoutput.Relation {
	root := s.coverage.RootOfLeaf(s.coverage.Table(r.OID))
	if root == nil || root.OID == r.OID {
		return r
	}

	id := root.ID
	if known, isKnown := s.replicas.Known(id, root.OID); isKnown { // the stream may not have reached a rename yet
		id = known.ID
	}

	identity := root.Identity
	if identity == pgoutput.IdentityFull { // only the leaf's own identity says whether its old rows are whole
		identity = r.Identity
	}
	return &pgoutput.Relation{OID: root.OID, Schema: id.Namespace, Name: id.Name, Identity: identity, Columns: r.Columns}
}

// arrange gives a table its arrangement and the relation that results from it, if it needs one. d defines the replicated table,
// and own the one that the stream has described. Either is nil if its table is gone.
func (s *stream) arrange(table *streamedTable, d, own *server.Definition, known sourcedb.Version) error {
	streamed := table.described.Columns
	isComputed := func(c server.Column) bool {
		isKnown := slices.ContainsFunc(known.Columns, func(v sourcedb.ColumnVersion) bool { return v.ID == strconv.FormatInt(c.Number, 10) })
		return c.Generated != ' ' && isKnown && indexOfColumn(streamed, c.Name) < 0
	}
	if !table.isLeaf() && (d == nil || !slices.ContainsFunc(d.Columns, isComputed)) {
		return nil
	}
	if d == nil || own == nil || !beginsWith(own, streamed) {
		return errUnarranged
	}

	a, r := &arrangement{}, *table.Relation
	r.Columns = nil
	var computed []*server.Column
	for i, c := range d.Columns {
		switch place := indexOfColumn(streamed, c.Name); {
		case place >= 0:
			a.places, r.Columns = append(a.places, place), append(r.Columns, streamed[place])
		case isComputed(c) && d.CanCompute(&c):
			column := pgoutput.Column{Name: c.Name, Type: c.Type, Modifier: c.Modifier, IsInIdentity: r.Identity == pgoutput.IdentityFull}
			a.places, r.Columns, computed = append(a.places, -1), append(r.Columns, column), append(computed, &d.Columns[i])
		}
	}

	if len(computed) > 0 {
		if err := a.planComputation(s.conn, &r, d, computed); err != nil {
			return err
		}
	}
	table.arrangement, table.Relation = a, &r
	return nil
}

func indexOfColumn(columns []pgoutput.Column, name string) int {
	return slices.IndexFunc(columns, func(c pgoutput.Column) bool { return c.Name == name })
}

// beginsWith reports whether a table has had no other change than new columns since the stream described it.
func beginsWith(d *server.Definition, streamed []pgoutput.Column) bool {
	present := slices.DeleteFunc(slices.Clone(d.Columns), func(c server.Column) bool {
		return c.Generated != ' ' && indexOfColumn(streamed, c.Name) < 0
	})
	isSame := func(a server.Column, b pgoutput.Column) bool { return a.Name == b.Name && a.Type == b.Type }
	return slices.EqualFunc(present[:min(len(present), len(streamed))], streamed, isSame)
}

func (a *arrangement) planComputation(conn *server.Conn, r *pgoutput.Relation, d *server.Definition, columns []*server.Column) (err error) {
	a.generator, err = conn.NewGenerator(r.OID, d, columns)
	if errors.Is(err, server.ErrTableChanged) || server.Code(err) == server.CodeLockTimeout {
		return errUnarranged
	}
	if err != nil {
		return err
	}

	for _, name := range a.generator.Inputs {
		a.inputs = append(a.inputs, indexOfColumn(r.Columns, name))
	}
	for _, column := range columns {
		computed := computedColumn{index: indexOfColumn(r.Columns, column.Name)}
		for _, number := range column.Inputs {
			computed.inputs = append(computed.inputs, indexOfColumn(r.Columns, d.Numbered(number).Name))
		}
		a.computed = append(a.computed, computed)
	}
	if slices.Contains(a.inputs, -1) {
		return errUnarranged
	}
	return nil
}

// apply returns a message with the columns of the replicated table. The computed ones are null until computeColumns.
func (a *arrangement) apply(m *pgoutput.Message) *pgoutput.Message {
	reorder := func(dst, row pgoutput.Tuple) pgoutput.Tuple {
		for _, place := range a.places {
			if place >= 0 && place < len(row) {
				dst = append(dst, row[place])
			} else {
				dst = append(dst, pgoutput.Value{})
			}
		}
		return dst
	}

	arranged := *m
	a.old, a.new = reorder(a.old[:0], m.Old), reorder(a.new[:0], m.New)
	arranged.Old, arranged.New = a.old, a.new
	return &arranged
}

// computeError is the server's refusal to evaluate the expression of a generated column.
type computeError struct{ code string }

func (e *computeError) Error() string { // the server's text may quote a value
	return fmt.Sprintf("the server could not compute its generated columns, and has responded with the code %s. "+
		"If their functions use names without a schema, give those functions a search_path. To leave the columns out, set "+
		"replica.generated.columns=omit", e.code)
}

// computeColumns fills in the computed columns of the new row, and of the old one if the stream has all its other values.
func (s *sender) computeColumns(ctx context.Context, table *streamedTable, m *pgoutput.Message) error {
	a := table.arrangement
	if a == nil || a.generator == nil {
		return nil
	}

	var rows []pgoutput.Tuple
	if m.HasOld && m.IsOldFull {
		rows = append(rows, m.Old)
	}
	if m.Kind != pgoutput.Delete {
		rows = append(rows, m.New)
	}
	if len(rows) == 0 {
		return nil
	}

	if m.Kind != pgoutput.Delete && a.needsUnchangedValues(m.New) {
		if err := s.fetchValues(ctx, table, m.New); err != nil {
			return err
		}
	}

	inputs := make([][][]byte, len(rows))
	for i, row := range rows {
		for _, column := range a.inputs {
			inputs[i] = append(inputs[i], row[column].Text)
		}
	}
	results, err := a.generator.Compute(s.conn, inputs...)
	if err != nil && !s.conn.IsBroken() {
		return &computeError{server.Code(err)}
	}

	for i, texts := range results {
		for j, column := range a.computed {
			if rows[i][column.index].Text = texts[j]; column.countUnchanged(rows[i]) > 0 {
				rows[i][column.index] = pgoutput.Value{IsUnchanged: true}
			}
		}
	}
	return err
}

// needsUnchangedValues reports whether a computed column may have changed, although the row lacks one of its inputs. If it lacks
// all of them, the column is unchanged too.
func (a *arrangement) needsUnchangedValues(row pgoutput.Tuple) bool {
	return slices.ContainsFunc(a.computed, func(c computedColumn) bool {
		unchanged := c.countUnchanged(row)
		return unchanged > 0 && unchanged < len(c.inputs)
	})
}

// countUnchanged returns how many inputs of the column are unchanged TOAST values that a row lacks.
func (c computedColumn) countUnchanged(row pgoutput.Tuple) (count int) {
	for _, input := range c.inputs {
		if row[input].IsUnchanged {
			count++
		}
	}
	return count
}
