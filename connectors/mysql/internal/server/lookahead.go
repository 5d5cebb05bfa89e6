package server

import (
	"context"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connectors/mysql/internal/binlog"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

// maxScopes limits the memory of a Lookahead.
const maxScopes = 100_000

// Effect says what the statements in a part of the log do to a table.
type Effect int

// These are the effects, from the weakest to the strongest.
const (
	Untouched Effect = iota
	Touched          // its rows are still read in the same way, as after CREATE INDEX
	Changed
)

// Lookahead finds statements in the part of the log that a stream has not reached yet. It remembers what it has
// scanned, so it reads each part once unless that changes more than maxScopes tables.
type Lookahead struct {
	conn     *Conn
	from, to binlog.Position                  // what was scanned
	last     map[scopedEffect]binlog.Position // the end of the last transaction that has the effect
}

type scopedEffect struct {
	scope  schema.Scope
	effect Effect
}

// NewLookahead returns a Lookahead for the log of a connection's server.
func NewLookahead(conn *Conn) *Lookahead {
	return &Lookahead{conn: conn, last: map[scopedEffect]binlog.Position{}}
}

// EffectAfter returns what the log does to a table from a position to its end.
func (l *Lookahead) EffectAfter(ctx context.Context, id schema.TableID, at binlog.Position) (Effect, error) {
	return l.effectOn(ctx, l.conn.Dialect.ScopesOf(id), at)
}

// EffectOnCharsetAfter is like EffectAfter for the default character set of a database.
func (l *Lookahead) EffectOnCharsetAfter(ctx context.Context, database string, at binlog.Position) (Effect, error) {
	return l.effectOn(ctx, l.conn.Dialect.CharsetScopes(database), at)
}

func (l *Lookahead) effectOn(ctx context.Context, scopes []schema.Scope, at binlog.Position) (Effect, error) {
	if l.has(scopes, Changed, at) {
		return Changed, nil
	}
	if l.conn.Order.IsBefore(at, l.from) || l.conn.Order.IsBefore(l.to, at) || l.isFull() {
		l.from, l.to = at, at
		clear(l.last)
	}

	end, err := l.conn.LogEnd()
	if err != nil {
		return Changed, err
	}
	err = l.conn.scanLogWhile(ctx, l.to, end, func(t *binlog.Transaction) bool {
		l.note(t, scopes)
		return len(t.Definitions) == 0 || !l.has(scopes, Changed, at)
	})

	switch {
	case err != nil:
		return Changed, fmt.Errorf("looking for schema changes after %s: %w", at, err)
	case l.has(scopes, Changed, at):
		return Changed, nil
	case l.has(scopes, Touched, at):
		return Touched, nil
	}
	return Untouched, nil
}

// note remembers the effects of a transaction. When the memory is full, it keeps only those on the wanted scopes.
func (l *Lookahead) note(t *binlog.Transaction, wanted []schema.Scope) {
	l.to = t.End

	for _, query := range t.Definitions {
		effect := Changed
		if query.KeepsRowFormat() {
			effect = Touched
		}

		for _, scope := range query.Scopes() {
			if !l.isFull() || slices.Contains(wanted, scope) {
				l.last[scopedEffect{scope, effect}] = t.End
			}
		}
	}
}

func (l *Lookahead) has(scopes []schema.Scope, effect Effect, after binlog.Position) bool {
	return slices.ContainsFunc(scopes, func(scope schema.Scope) bool {
		return l.conn.Order.IsBefore(after, l.last[scopedEffect{scope, effect}])
	})
}

func (l *Lookahead) isFull() bool {
	return len(l.last) >= maxScopes
}
