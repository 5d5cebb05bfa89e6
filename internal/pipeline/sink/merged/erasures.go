package merged

import (
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/sink/erasure"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
)

// Erasable returns the table of an inspected part for package erasure, which then only looks at the rows of its server.
func (g *Target) Erasable(ctx context.Context, name replica.Name, isArchived bool) (*erasure.Table, error) {
	t, server := g.tableOf(name)
	whole, err := t.current()
	switch {
	case err != nil:
		return nil, err
	case g.real.Scanner == nil:
		return nil, errors.New("its kind of target can't be read. Check it yourself")
	case whole.IsStaged:
		return nil, errors.New("the merged table is being rebuilt")
	}

	if converter := g.real.Converter; converter != nil {
		if err := converter.NoteNormalForms(ctx, whole, whole.Columns); err != nil {
			return nil, err
		}
	}

	s := t.stored.Load()
	p := s.Parts[server]
	shape := p.viewOf(s.Live)
	own := p.State.Live.Definition()
	var lacked []int
	for i, c := range shape.SourceColumns() {
		if indexOf(own, c.Source) < 0 {
			lacked = append(lacked, i)
		}
	}

	casts, err := shape.NewCasts()
	return &erasure.Table{
		Table:      whole,
		Target:     g.real,
		Shape:      shape,
		Casts:      casts,
		Names:      namestyle.Style(g.cfg.Names),
		Mode:       s.Mode,
		IsArchived: isArchived,
		LastNumber: p.numberInTable(p.State.LastID),
		Server:     server,
		Lacked:     lacked,
	}, err
}

// viewOf returns the shape of the part's table, with the key, the hashes and the casts that the part's rows have.
func (p *part) viewOf(whole *shapes.Shape) *shapes.Shape {
	own, view, d := p.State.Live, *whole, whole.Definition()
	view.Columns, view.SourceKey = slices.Clone(view.Columns), nil
	view.SecretID, view.FormerKeyUntil = own.SecretID, p.numberInTable(own.FormerKeyUntil)

	for i, c := range own.SourceColumns() {
		at := indexOf(d, c.Source)
		if at < 0 {
			continue
		}
		if slices.Contains(own.SourceKey, i) {
			view.SourceKey = append(view.SourceKey, at)
		}

		in := &view.Columns[at]
		if in.FormerNames, in.RenamedFrom = c.FormerNames, c.RenamedFrom; c.IsCast() {
			in.Schema, in.CastTo, in.Conversion = c.Schema, c.CastTo, c.Conversion
		}
	}
	return &view
}

// HasFormerServers reports whether the table of a part has the rows of a server that the pipeline no longer reads. g may be nil.
func (g *Target) HasFormerServers(name replica.Name) bool {
	if g == nil {
		return false
	}

	t, _ := g.tableOf(name)
	return slices.ContainsFunc(t.stored.Load().servers(), func(server string) bool { return !slices.Contains(g.cfg.Servers, server) })
}
