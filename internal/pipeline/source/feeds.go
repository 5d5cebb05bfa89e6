package source

import (
	"cmp"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A source without a log finds changes by comparing rows with those that it has sent. It compares them as the rules
// have made them. So a change of an excluded column is no change, a row that stops matching a filter has vanished, and
// no masked key is stored.

// Feed applies the rules to the rows of one table for such a source. It is valid until the catalog changes.
type Feed struct {
	Definition *tablestream.Definition

	out        *ChangeWriter
	table      *sourceTable
	projection *rules.Projection
}

// FeedOf returns the feed of a table, or nil if the table is unknown, paused or failed.
func (e *Engine) FeedOf(name tablestream.Name) *Feed {
	t := e.Streams().tables.find(name, 0)
	if t == nil || t.stream == nil || t.stream.obstacle.cause != "" || !t.stream.canBeRead() {
		return nil
	}
	return &Feed{t.stream.definition, e.changes, t, t.projection}
}

// Detach lets another goroutine call Project.
func (f *Feed) Detach() {
	s := f.table.stream
	var tables []*rules.Table
	for _, t := range s.members {
		tables = append(tables, &t.Table)
	}
	f.projection = f.out.settings.Rules.Apply(s.name, tables).Projections[slices.Index(s.members, f.table)]
}

// Version returns a text that changes when earlier results of Project can't be compared with later ones.
func (f *Feed) Version() string { return versionOf(f.Definition) }

func versionOf(d *tablestream.Definition) string {
	return rules.Digest(tableread.DigestOfRows(d), d.SecretID)
}

// Project encodes a row and its key, and reports false if the rules leave the row out.
func (f *Feed) Project(row *sourcedb.Row, whole, key *streamformat.Change) (isSent bool, err error) {
	p, settings := f.projection, f.out.settings
	if matches, err := p.Matches(row); !matches {
		return false, err
	}

	whole.Originals = settings.OriginalsOf(whole.Originals, p, row)
	if whole.Row, err = p.AppendRow(whole.Row[:0], row); err == nil && p.HasKey() {
		key.Originals = settings.KeyOriginalsOf(key.Originals, p, row)
		key.Row, err = p.AppendKey(key.Row[:0], row)
	}
	return true, cmp.Or(err, f.out.checkSize(whole, p, row))
}

// Send adds a change that Project has encoded. It follows [ChangeWriter.At].
func (f *Feed) Send(c *streamformat.Change) {
	f.out.noteActivity(f.table)
	f.out.out.appendChange(f.table.stream, c, insertSlot)
}

// Suspend pauses a table until a user resumes it, which resyncs it. The pause outlasts the task.
func (c *Catalog) Suspend(name tablestream.Name, cause string) {
	if t := c.find(name, 0); t != nil {
		t.Suspension = cause
		c.touch(t)
	}
}

// UsePolling marks the source as polled. It is called before [Engine.Open], and has two effects. An interrupted load
// through a topic begins again, since its rows are hashed. And an end of the log stays valid after a load. Otherwise a
// table that each round resyncs would keep a barrier from ever being reached.
func (e *Engine) UsePolling() { e.loads.isPolled = true }

// LimitReaders is [load.Dispatcher.LimitReaders].
func (e *Engine) LimitReaders(limit int) { e.scheduler.Dispatcher.LimitReaders(limit) }
