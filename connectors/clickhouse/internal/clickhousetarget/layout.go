package clickhousetarget

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// ClickHouse replaces a row only by one with the same sorting key in the same partition. The sorting key of a table with a layout
// has the sort columns, then the key, and then the partition columns. So a row in which one of those changes becomes a second row, and
// the stream does not have the old values with which the first could be deleted. Therefore each write is followed by a statement that
// looks them up, see retire. It comes after the rows, since a patch needs the old row until the new one is stored.
//
// The comment of a table says which layout it has. To get another, the table is copied within the server, and exchanged.

const (
	layoutPrefix = "penstock layout: " // begins the comment of a table

	keyIndex     = ownPrefix + "key"
	versionIndex = ownPrefix + "version"
)

// CanUse is [replica.Layouts.CanUse]. Floats are left out, since the server sorts and groups zeros and NaN in different ways.
func CanUse(f tablestream.LayoutField, c replica.Column, _ bool) bool {
	switch kind := c.Type.Kind; f.Transform {
	case tablestream.ByYear, tablestream.ByMonth, tablestream.ByDay:
		return kind.HasDate()
	case tablestream.ByHour:
		return kind.HasDate() && kind != table.Date
	case tablestream.ByTruncate:
		return kind.IsInteger() || kind == table.String
	default:
		return kind != table.Float32 && kind != table.Float64
	}
}

// partitionExpression returns the expression for a field that the table can use.
func partitionExpression(f tablestream.LayoutField, of *replica.Table) string {
	column := server.Quote(f.Column)
	switch f.Transform {
	case tablestream.ByYear:
		return "toYear(" + column + ")"
	case tablestream.ByMonth:
		return "toYYYYMM(" + column + ")"
	case tablestream.ByDay:
		return "toYYYYMMDD(" + column + ")"
	case tablestream.ByHour:
		return "intDiv(toYYYYMMDDhhmmss(" + column + "), 10000)"
	case tablestream.ByBucket:
		return fmt.Sprintf("cityHash64(%s) %% %d", column, f.Number)
	case tablestream.ByTruncate:
		if columnNamed(of.Columns, f.Column).Type.Kind.IsInteger() {
			return fmt.Sprintf("intDiv(%s, %d)", column, f.Number)
		}
		return fmt.Sprintf("leftUTF8(%s, %d)", column, f.Number)
	}
	return column
}

// commentFor returns the comment of a table with a layout, which is empty for none.
func commentFor(l replica.Layout) string {
	if len(l.PartitionBy)+len(l.SortBy) == 0 {
		return ""
	}
	return fmt.Sprintf("%spartition by %v, sort by %v", layoutPrefix, l.PartitionBy, l.SortBy)
}

// sortingKey returns the columns of a table's sorting key.
func sortingKey(of *replica.Table, l replica.Layout) (names []string) {
	add := func(name string) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, f := range l.SortBy {
		add(f.Column)
	}
	for _, name := range keyOf(of) {
		add(name)
	}
	for _, f := range l.PartitionBy {
		add(f.Column)
	}
	return names
}

// clausesFor returns what follows the engine in the definition of a table with a layout.
func clausesFor(of *replica.Table, l replica.Layout) string {
	var partitions []string
	for _, f := range l.PartitionBy {
		partitions = append(partitions, partitionExpression(f, of))
	}
	return fmt.Sprintf("PARTITION BY tuple(%s) PRIMARY KEY (%s) ORDER BY (%[2]s) %s, allow_nullable_key = 1 COMMENT %s",
		strings.Join(partitions, ", "), server.List(sortingKey(of, l)), server.Settings, server.Literal(commentFor(l)))
}

// lookupIndexes returns the definitions of the data skipping indexes that speed up retire.
func lookupIndexes(of *replica.Table) []string {
	indexes := []string{versionIndex + " " + server.VersionColumn + " TYPE minmax GRANULARITY 1"}
	if first := of.Columns[of.Key[0]]; first.Native == "String" || first.Type.Kind.IsInteger() {
		indexes = append(indexes, keyIndex+" "+server.Quote(first.Name)+" TYPE bloom_filter(0.001) GRANULARITY 1")
	}
	return indexes
}

// arrangement is the layout that a table has in the server.
type arrangement struct {
	of         *replica.Table // for which it was read
	comment    string
	sortingKey []string // nil if that has only the columns of the key
}

// arrangementOf returns the layout that a table has. A prepared table counts as having none.
func (t *Target) arrangementOf(ctx context.Context, of *replica.Table) (arrangement, error) {
	a := arrangement{of: of}
	if known, isKnown := t.arrangements.Load(nameOf(of)); isKnown && known.(arrangement).of == of {
		return known.(arrangement), nil
	}
	if of.IsPrepared {
		return a, nil
	}

	comments, err := t.client.Query(ctx, "SELECT comment FROM system.tables WHERE "+t.isTable("name", nameOf(of)))
	if err != nil || len(comments) == 0 {
		return arrangement{comment: commentFor(of.Arrangement)}, err // the next statement reports a missing table
	}
	if strings.HasPrefix(comments[0][0], layoutPrefix) {
		a.comment = comments[0][0]
	}

	columns, err := t.describe(ctx, nameOf(of))
	if err != nil {
		return a, err
	}
	if sorted := namesOf(slices.DeleteFunc(columns, func(c replica.Column) bool { return !c.IsKey })); len(sorted) > len(of.Key) {
		a.sortingKey = sorted
	}
	t.arrangements.Store(nameOf(of), a)
	return a, nil
}

// arrange gives a table a layout, unless it has it.
func (t *Target) arrange(ctx context.Context, of *replica.Table, l replica.Layout) error {
	present, err := t.arrangementOf(ctx, of)
	if err != nil || of.IsPrepared || present.comment == commentFor(l) {
		return err
	}
	t.arrangements.Delete(nameOf(of))

	name, copyName := t.client.Table(nameOf(of)), stagingName(of.Name)+"_sorted"
	sorted := t.client.Table(copyName)
	drop := "DROP TABLE IF EXISTS " + sorted + " SETTINGS max_table_size_to_drop = 0"
	statements := []string{drop, fmt.Sprintf("CREATE TABLE %s AS %s ENGINE = %s %s", sorted, name, server.ReplacingEngine, clausesFor(of, l))}
	for _, index := range lookupIndexes(of) {
		statements = append(statements, "ALTER TABLE "+sorted+" ADD INDEX IF NOT EXISTS "+index)
	}
	if err := t.execAll(ctx, statements...); err != nil {
		return err
	}

	if err := t.client.InsertSelected(ctx, copyName, "INSERT INTO "+sorted+" SELECT * "+t.fromRowsOf(of)); err != nil {
		return err
	}
	return t.execAll(ctx, "EXCHANGE TABLES "+name+" AND "+sorted, drop)
}

func (t *Target) execAll(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if err := t.client.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// freeAlteredColumns takes the layout from a table if a step alters a column of it. The server can't do that in a sorting key.
func (t *Target) freeAlteredColumns(ctx context.Context, s *replica.Step) error {
	present, err := t.arrangementOf(ctx, s.From)
	isInLayout := func(a replica.Alteration) bool {
		return a.From != nil && slices.Contains(present.sortingKey, a.From.Name)
	}
	if err != nil || !slices.ContainsFunc(s.Alterations(), isInLayout) {
		return err
	}
	return t.arrange(ctx, s.From, replica.Layout{})
}

// retire deletes the older rows of the keys that were written with a version, where they have another sorting key than the newest.
// It reads without FINAL, which would merge the whole table.
func (t *Target) retire(ctx context.Context, of *replica.Table, sortingKey []string, version uint64) error {
	if sortingKey == nil {
		return nil
	}

	const statement = `INSERT INTO %[1]s (%[2]s, _version, _deleted)
		SELECT %[2]s, _penstock_newest, 1 FROM (
			SELECT *, max(_penstock_own) OVER (PARTITION BY %[3]s) AS _penstock_newest FROM (
				SELECT %[2]s, max(_version) AS _penstock_own, argMax(_deleted, _version) AS _penstock_gone FROM %[1]s
				WHERE (%[3]s) IN (SELECT %[3]s FROM %[1]s WHERE _version = %[4]d) GROUP BY %[2]s))
		WHERE _penstock_gone = 0 AND _penstock_own < _penstock_newest`
	return t.client.InsertSelected(ctx, nameOf(of),
		fmt.Sprintf(statement, t.client.Table(nameOf(of)), server.List(sortingKey), server.List(keyOf(of)), version))
}
