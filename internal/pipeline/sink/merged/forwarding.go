package merged

import (
	"context"
	"strconv"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Abilities returns what the engine may ask of the parts. They lack each optional interface that is not named here, which is the
// safe default. Most of those would reach the rows of other servers, decide for a whole table, or write rows without the steps
// of a part. A copy finishes its tables through [Target.Unwrap], and erasures use [Target.Erasable].
func (g *Target) Abilities() *abilities.Target {
	can := &abilities.Target{
		Target: g,

		// These do not concern a table, so the real target answers.
		CaseFolder:         g.real.CaseFolder,
		Customizer:         g.real.Customizer,
		DatabaseIdentifier: g.real.DatabaseIdentifier,

		// The methods of these cope with a real target that lacks them.
		Adopter:         g,
		CutoverMarker:   g,
		TableIdentifier: g,
		OriginalKeeper:  g,
		Replacer:        g,
		Scanner:         g,
		ScopeScanner:    g,
	}

	if g.real.Converter != nil {
		can.Converter = g
	}
	if g.real.HashIndexer != nil {
		can.HashIndexer = g
	}
	if g.real.Indexer != nil {
		can.Indexer = g
	}
	if g.real.Loader != nil {
		can.Loader = g
	}
	if g.real.Maintainer != nil {
		can.Maintainer = g
	}
	if g.real.RangeCommitter != nil {
		can.RangeCommitter = g
	}
	return can
}

// Unwrap returns the real target.
func (g *Target) Unwrap() *abilities.Target { return g.real }

// TableName returns the name of the shared table.
func (g *Target) TableName(source replica.Name) replica.Name { return g.real.TableName(source) }

// ColumnName asks the real target.
func (g *Target) ColumnName(source string) string { return g.real.ColumnName(source) }

// ColumnType asks the real target.
func (g *Target) ColumnType(c replica.Column) (string, table.Limits) { return g.real.ColumnType(c) }

// ConversionOf asks the real target.
func (g *Target) ConversionOf(name tablestream.ColumnName, t *table.Type, l replica.Lineage) replica.Conversion {
	return g.real.Converter.ConversionOf(name, t, l)
}

// Close closes the real target.
func (g *Target) Close(ctx context.Context) error { return g.real.Close(ctx) }

// Maintenance describes the files of the shared table.
func (g *Target) Maintenance(name replica.Name) (replica.Maintenance, bool) {
	name.Table, _ = streamspec.CutPartName(name.Table)
	return g.real.Maintainer.Maintenance(name)
}

// FindCutoverMark returns the mark of a part's table.
func (g *Target) FindCutoverMark(ctx context.Context, name replica.Name) (*replica.CutoverMark, error) {
	if marker := g.real.CutoverMarker; marker != nil {
		t, _ := g.tableOf(name)
		return marker.FindCutoverMark(ctx, t.name)
	}
	return nil, nil
}

// Survey describes a part's table, unless a pipeline has created that.
func (g *Target) Survey(ctx context.Context, name replica.Name) (replica.Survey, error) {
	t, _ := g.tableOf(name)
	adopter := g.real.Adopter
	if s := t.stored.Load(); adopter == nil || s.revision != 0 && !s.IsPrepared {
		return replica.Survey{}, nil
	}
	return adopter.Survey(ctx, t.name)
}

// Identify returns a text that changes when somebody replaces a part's table, but not when a step on another part does.
func (g *Target) Identify(ctx context.Context, name replica.Name) (string, error) {
	t, _ := g.tableOf(name)
	identifier := g.real.TableIdentifier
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
func (*Target) KeepConstraints(context.Context, *replica.Table) error { return nil }

// ListParts returns the columns, constraints and indexes of the shared table, so that a copy can name those that it drops.
func (g *Target) ListParts(ctx context.Context, name replica.Name) (map[string]string, error) {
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
func (g *Target) FormsOf(t *replica.Table, c replica.Column) tablestream.Forms {
	if keeper := g.real.OriginalKeeper; keeper != nil && !c.IsKey {
		return keeper.FormsOf(t, c)
	}
	return ""
}
