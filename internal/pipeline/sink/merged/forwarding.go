package merged

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
)

// forwarded has the optional interfaces that [Target] passes on. If the real target lacks one, its methods here have no effect.
type forwarded interface {
	contract.Scanner
	contract.Adopter
	contract.CaseFolder
	contract.Customizer
	contract.CutoverMarker
	contract.DatabaseIdentifier
	contract.Identifier
	contract.OriginalKeeper
	contract.Replacer
}

// declined has the optional interfaces that [Target] lacks, even if the real target has them.
type declined interface {
	// These write rows without the steps of a part, which give them the table's columns and keep the other parts' states.
	contract.Grouper
	contract.Indexer
	contract.Loader
	contract.RangeCommitter
	contract.Spooler
	contract.Transactor

	// These would remove or tag the rows of other servers too.
	contract.Purger
	contract.Remover
	contract.Rewriter
	contract.ScopeScanner
	contract.Tagger
	contract.TagWarner

	// These check or change the definition of a whole table, which no single part decides.
	contract.Auditor
	contract.Converter
	contract.Furnisher
	abilities.InPlaceStager

	// These hand over or take back whole tables. A copy finishes its tables through [Target.Unwrap].
	contract.Attacher
	contract.Finisher
	contract.Tidier
	abilities.Appender
	abilities.ColumnMatcher
	abilities.ObjectKeeper
	abilities.SwapPreparer
}

var _ forwarded = (*Target)(nil)

// Unwrap returns the real target.
func (g *Target) Unwrap() *abilities.Target { return g.real }

// TableName returns the name of the shared table.
func (g *Target) TableName(source contract.Name) contract.Name { return g.real.TableName(source) }

// ColumnName asks the real target.
func (g *Target) ColumnName(source string) string { return g.real.ColumnName(source) }

// ColumnType asks the real target.
func (g *Target) ColumnType(c contract.Column) (string, table.Limits) { return g.real.ColumnType(c) }

// Close closes the real target.
func (g *Target) Close(ctx context.Context) error { return g.real.Close(ctx) }

// FoldsTableNames asks the real target.
func (g *Target) FoldsTableNames() bool {
	folder := g.real.CaseFolder
	return folder != nil && folder.FoldsTableNames()
}

// Customize asks the real target.
func (g *Target) Customize(d *tablestream.Definition) []tablestream.Column {
	if customizer := g.real.Customizer; customizer != nil {
		return customizer.Customize(d)
	}
	return nil
}

// IdentifyDatabase asks the real target.
func (g *Target) IdentifyDatabase(ctx context.Context, namespace string) (string, error) {
	if identifier := g.real.DatabaseIdentifier; identifier != nil {
		return identifier.IdentifyDatabase(ctx, namespace)
	}
	return "", nil
}

// FindCutoverMark returns the mark of a part's table.
func (g *Target) FindCutoverMark(ctx context.Context, name contract.Name) (*contract.CutoverMark, error) {
	if marker := g.real.CutoverMarker; marker != nil {
		t, _ := g.tableOf(name)
		return marker.FindCutoverMark(ctx, t.name)
	}
	return nil, nil
}

// Survey describes a part's table, unless a pipeline has created that.
func (g *Target) Survey(ctx context.Context, name contract.Name) (contract.Survey, error) {
	t, _ := g.tableOf(name)
	adopter := g.real.Adopter
	if s := t.stored.Load(); adopter == nil || s.revision != 0 && !s.IsPrepared {
		return contract.Survey{}, nil
	}
	return adopter.Survey(ctx, t.name)
}

// Identify returns a text that changes when somebody replaces a part's table, but not when a step on another part does.
func (g *Target) Identify(ctx context.Context, name contract.Name) (string, error) {
	t, _ := g.tableOf(name)
	identifier := g.real.Identifier
	if identifier == nil || t.isDefining.Load() {
		return "", nil
	}

	t.stepping.Lock()
	defer t.stepping.Unlock()

	identity, err := identifier.Identify(ctx, t.name)
	if identity == "" {
		return "", err
	}
	if t.identity != "" && t.identity != identity {
		t.replacements++
	}
	t.identity = identity
	return strconv.Itoa(t.replacements), nil
}

// KeepConstraints leaves the constraints to the swap, since other servers may still write to the staging table.
func (*Target) KeepConstraints(context.Context, *contract.Table) error { return nil }

// ListParts returns the columns, constraints and indexes of the shared table, so that a copy can name those that it drops.
func (g *Target) ListParts(ctx context.Context, name contract.Name) (map[string]string, error) {
	replacer := g.real.Replacer
	if replacer == nil {
		return nil, nil
	}
	t, _ := g.tableOf(name)
	if t.isDefining.Load() {
		return nil, errDefining
	}

	t.stepping.Lock()
	defer t.stepping.Unlock()
	return replacer.ListParts(ctx, t.name)
}

// FormsOf asks the real target. A key stores no originals, since a sweep could not delete its row.
func (g *Target) FormsOf(t *contract.Table, c contract.Column) tablestream.Forms {
	if keeper := g.real.OriginalKeeper; keeper != nil && !c.IsKey {
		return keeper.FormsOf(t, c)
	}
	return ""
}

// CompareExactly asks the real target about the columns that have the same type in the part and in its table.
func (g *Target) CompareExactly(ctx context.Context, t *contract.Table, d *tablestream.Definition, own []contract.Column) error {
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
func (g *Target) CheckColumns(ctx context.Context, t *contract.Table, own []contract.Column) error {
	isDropped := func(c contract.Column) bool { return c.Source == "" && c.Role == "" }
	whole, columns, err := g.forScan(t, slices.DeleteFunc(slices.Clone(own), isDropped))
	if err != nil {
		return err
	}
	return g.real.Scanner.CheckColumns(ctx, whole, columns)
}

// Scan reads the rows of a part.
func (g *Target) Scan(
	ctx context.Context, t *contract.Table, own []contract.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	whole, columns, err := g.forScan(t, own)
	if err != nil {
		return err
	}
	_, server := g.tableOf(t.Name)
	return g.real.Scanner.Scan(ctx, whole, columns, f, ofServer(server, emit))
}

// forScan returns the table of a part, and its columns for some of the part's.
func (g *Target) forScan(of *contract.Table, own []contract.Column) (*contract.Table, []contract.Column, error) {
	if g.real.Scanner == nil {
		return nil, nil, fmt.Errorf("%w: its plugin reads no current rows", tablescan.ErrUnsupported)
	}
	t, _ := g.tableOf(of.Name)
	whole, err := t.current()
	if err != nil {
		return nil, nil, err
	}

	columns := make([]contract.Column, len(own))
	for i, c := range own {
		at := counterpart(whole.Columns, c)
		if at < 0 || whole.IsStaged {
			return nil, nil, tablescan.ErrChanged
		}
		columns[i] = whole.Columns[at]
		columns[i].Forms = c.Forms
	}
	return whole, columns, nil
}
