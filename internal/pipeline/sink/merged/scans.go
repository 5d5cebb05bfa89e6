package merged

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// CompareExactly asks the real target about the columns that have the same type in the part and in its table.
func (g *Target) CompareExactly(ctx context.Context, t *replica.Table, d *tablestream.Definition, own []replica.Column) error {
	keeper := g.real.OriginalKeeper
	whole, columns, err := g.forScan(t, own)
	if err != nil || keeper == nil {
		return err
	}

	err = keeper.CompareExactly(ctx, whole, d, columns)
	for i, c := range columns {
		if c.Native == own[i].Native {
			own[i].Forms = c.Forms
		}
	}
	return err
}

// CheckColumns checks those of a part in its table.
func (g *Target) CheckColumns(ctx context.Context, t *replica.Table, own []replica.Column) error {
	isDropped := func(c replica.Column) bool { return c.Source == "" && c.Role == "" }
	whole, columns, err := g.forScan(t, slices.DeleteFunc(slices.Clone(own), isDropped))
	if err != nil {
		return err
	}
	return g.real.Scanner.CheckColumns(ctx, whole, columns)
}

// NoteNormalForms asks the real target.
func (g *Target) NoteNormalForms(ctx context.Context, t *replica.Table, own []replica.Column) error {
	whole, columns, err := g.forScan(t, own)
	if err != nil {
		return err
	}

	err = g.real.Converter.NoteNormalForms(ctx, whole, columns)
	for i, c := range columns {
		own[i].NormalForm = c.NormalForm
	}
	return err
}

// NoteDetails asks the real target about the columns that have the same type in the part and in its table.
func (g *Target) NoteDetails(ctx context.Context, t *replica.Table, own []replica.Column) error {
	keeper := g.real.Scanner
	whole, columns, err := g.forScan(t, own)
	if err != nil || keeper == nil {
		return err
	}

	err = keeper.NoteDetails(ctx, whole, columns)
	for i, c := range columns {
		if c.Native == own[i].Native && c.Type.Kind == own[i].Type.Kind {
			own[i].Type = own[i].Type.WithDetails(c.Type.Details)
		}
	}
	return err
}

// Scan reads the rows of a part.
func (g *Target) Scan(
	ctx context.Context, t *replica.Table, own []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	return g.scanPart(ctx, partScan{part: t, filter: f}, own, emit)
}

// ScanScope reads the rows of a part in a scope, and its truncations.
func (g *Target) ScanScope(
	ctx context.Context, t *replica.Table, own []replica.Column, s *replica.Scope, emit func(*tablescan.Row) error,
) error {
	return g.scanPart(ctx, partScan{part: t, scope: s}, own, emit)
}

// scanPart completes a scan for some columns of its part, and passes on the texts that those have there.
func (g *Target) scanPart(ctx context.Context, scan partScan, own []replica.Column, emit func(*tablescan.Row) error) (err error) {
	if scan.whole, scan.columns, err = g.forScan(scan.part, own); err != nil {
		return err
	}
	t, server := g.tableOf(scan.part.Name)
	p := t.stored.Load().Parts[server]

	scan.server = server
	for i, c := range own {
		if narrow := p.narrowing(scan.columns[i], c); narrow != nil {
			emit = rewriting(i, narrow, emit)
		}
	}
	return t.scan(ctx, scan, emit)
}

// narrowing returns the function that appends a part's canonical text for that of its table, or nil if they are the same.
func (p *part) narrowing(inTable, own replica.Column) func(dst, text []byte) []byte {
	if own.Role == replica.RoleID {
		return func(dst, text []byte) []byte {
			number, _ := strconv.ParseInt(string(text), 10, 64) // the sink has written a number there
			return strconv.AppendInt(dst, p.ownNumber(number), 10)
		}
	}
	if kind := inTable.Type.Kind; kind == own.Type.Kind || kind != table.Float32 && kind != table.Float64 {
		return nil
	}

	return func(dst, text []byte) []byte {
		switch f, err := strconv.ParseFloat(string(text), 64); {
		case err == nil && own.Type.Kind.IsInteger():
			return strconv.AppendFloat(dst, f, 'f', -1, 64)
		case err == nil && float64(float32(f)) == f:
			return tablescan.AppendFloat(dst, own.Type, f)
		}
		return append(dst, text...)
	}
}

// rewriting returns a function that changes the text in one column of a row, unless that is null, and passes the row on.
func rewriting(column int, change func(dst, text []byte) []byte, emit func(*tablescan.Row) error) func(*tablescan.Row) error {
	var rest tablescan.Row
	move := func(to *tablescan.Row, text []byte) {
		if text == nil {
			to.AddNull()
		} else {
			to.Add(append(to.Buffer(), text...))
		}
	}

	return func(row *tablescan.Row) error {
		if row.Text(column) == nil {
			return emit(row)
		}

		rest.Reset()
		rest.Add(change(rest.Buffer(), row.Text(column)))
		for i := column + 1; i < row.Len(); i++ {
			move(&rest, row.Text(i))
		}
		row.Truncate(column)
		for i := range rest.Len() {
			move(row, rest.Text(i))
		}
		return emit(row)
	}
}

// partScan is a scan of one server's rows.
type partScan struct {
	server      string
	whole, part *replica.Table
	columns     []replica.Column // of the whole table

	// At most one of these is set. The scope names its column as the part has it.
	filter *tablescan.Filter
	scope  *replica.Scope
}

// use adds a column of the part to the scan unless that has it, and returns its position.
func (s *partScan) use(column int) int {
	of := s.part.Columns[column]
	if counterpart(s.columns, of) < 0 {
		s.columns = append(slices.Clip(s.columns), s.whole.Columns[counterpart(s.whole.Columns, of)])
	}
	return counterpart(s.columns, of)
}

// scan passes on exactly the rows of a server and a scope. The truncations of a history belong to each scope.
func (t *sharedTable) scan(ctx context.Context, s partScan, emit func(*tablescan.Row) error) error {
	count, prefix := len(s.columns), streamspec.ShardPrefix(s.server)
	scope := cmp.Or(s.scope, &replica.Scope{Column: -1})
	column := max(scope.Column, 0)
	if counterpart(s.whole.Columns, s.part.Columns[column]) < 0 {
		return replica.ErrConflict
	}
	shardAt, valueAt := s.use(0), s.use(column)

	ofServer := []byte(prefix)
	visit := func(row *tablescan.Row) error {
		shard := row.Text(shardAt)
		isInScope := s.scope == nil || scope.HasText(0, shard) && scope.HasText(column, row.Text(valueAt))
		if !bytes.HasPrefix(shard, ofServer) || !isInScope && len(shard) > len(prefix) {
			return nil
		}
		row.Truncate(count)
		return emit(row)
	}

	isWidened := widening(s.part.Columns[column].Type, s.columns[valueAt].Type) != nil
	if isWidened && !s.columns[valueAt].Type.Kind.HasDate() {
		return fmt.Errorf("%w: its partitioning column has another type on other servers", replica.ErrNeedsLoad)
	}
	if s.scope == nil || t.real.ScopeScanner == nil {
		return t.real.Scanner.Scan(ctx, s.whole, s.columns, s.filter, visit)
	}

	// One of its two conditions is enough here, and no truncation meets both.
	wider := replica.Scope{Column: -1, Shards: append([]string{prefix}, scope.Shards...)}
	if scope.Column >= 0 {
		c := s.columns[valueAt]
		wider = replica.Scope{Column: counterpart(s.whole.Columns, c), Type: c.Type, Values: scope.Values}
	}
	return t.real.ScopeScanner.ScanScope(ctx, s.whole, s.columns, &wider, visit)
}

// forScan returns the table of a part, and its columns for some of the part's.
func (g *Target) forScan(of *replica.Table, own []replica.Column) (*replica.Table, []replica.Column, error) {
	if g.real.Scanner == nil {
		return nil, nil, fmt.Errorf("%w: its plugin reads no current rows", tablescan.ErrUnsupported)
	}
	t, _ := g.tableOf(of.Name)
	whole, err := t.current()
	if err != nil {
		return nil, nil, err
	}

	columns := make([]replica.Column, len(own))
	for i, c := range own {
		at := counterpart(whole.Columns, c)
		if at < 0 || whole.IsStaged {
			return nil, nil, tablescan.ErrChanged
		}
		columns[i] = whole.Columns[at]
		columns[i].Forms, columns[i].NormalForm = c.Forms, c.NormalForm
		columns[i].Type = columns[i].Type.WithDetails(c.Type.Details)
	}
	return whole, columns, nil
}
