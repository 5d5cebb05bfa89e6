package source

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/scopes"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Rows that change without the log saying so give a stream another epoch, for which a sink needs all rows. If the stream knows
// that only some partitions or some of its merged tables have changed, it sends their scope with both epochs. A sink that has the
// former epoch then needs only that scope. The source stores nothing for this: whoever misses the record resyncs all rows.

// rescoping is a change of a stream's epoch that concerns only some rows.
type rescoping struct {
	scope      *tablestream.Scope
	reason     string
	hasGap     bool
	isOptional bool
	awaited    []*sourceTable // a snapshot must define them before a load
}

// shardVersion is all of a source table that its rows in a merged table depend on.
type shardVersion struct {
	serial int64
	digest string
}

// takesScopes reports whether the sinks of a stream can be told to load only a scope.
func (set *Streams) takesScopes(s *tableStream) bool {
	isSteady := s.isSent && !s.isSilent && !s.isInvalid && s.isFlowing() && !s.load.hasJobs()
	return isSteady && s.definition != nil && set.loads.hasScopes()
}

// RewritePartitions is like Rewrite, but the sinks ask only for the rows of some partitions if they can.
func (set *Streams) RewritePartitions(name tablestream.Name, number uint32, c sourcedb.PartitionChange) {
	t := set.tables.find(name, number)
	if t == nil || t.stream == nil {
		return
	}

	var scope *tablestream.Scope
	if set.takesScopes(t.stream) {
		var err error
		if scope, err = t.scopeWithin(c.Bounds); err != nil {
			scope, c.Reason = t.wholeShard(), fmt.Sprintf("%s, and all rows of %s are read since %s", c.Reason, t.Name, err)
		}
	}

	if scope == nil {
		set.sendInvalid(t, streamformat.Header{Reason: c.Reason, IsRewrite: !c.HasGap, IsOptional: c.IsOptional})
	} else {
		set.rescope(t, rescoping{scope: scope, reason: c.Reason, hasGap: c.HasGap, isOptional: c.IsOptional})
	}
}

// AwaitSnapshot has a snapshot define a table before any more of its rows are read, while its changes go on. It reports false
// and does nothing if loads can't have scopes.
func (set *Streams) AwaitSnapshot(name tablestream.Name, number uint32) bool {
	t := set.tables.find(name, number)
	if t == nil || t.stream == nil || t.stream.isSilent || !t.stream.isFlowing() || !set.loads.hasScopes() {
		return false
	}
	set.loads.awaitSnapshot(t.stream, []*sourceTable{t})
	return true
}

// rescope gives a table another epoch, in which only the rows of a scope differ.
func (set *Streams) rescope(t *sourceTable, r rescoping) {
	set.settle() // the scope does not cover earlier changes of the catalog
	set.cascades.MissChanges(t.Name, 0)
	set.documents.ReloadThoseOf(t.Name, r.reason)

	t.stream.rescoping = &r
	set.tables.changeEpoch(t)
	set.tables.touch(t)
	set.settle()
}

// shard returns the value of _shard in the rows of a merged table.
func (t *sourceTable) shard() string {
	field, _ := t.projection.AppendColumns(nil, &sourcedb.Row{}, []int{0}) // it is a constant
	in := connectapi.NewReader(field)
	return string(in.Bytes())
}

// wholeShard returns the scope with all rows of a table, or nil unless its stream has other tables too.
func (t *sourceTable) wholeShard() *tablestream.Scope {
	if len(t.stream.members) < 2 {
		return nil
	}
	return &tablestream.Scope{Shards: []string{t.shard()}}
}

// scopeWithin returns the scope that the rows within some bounds have in the table's stream.
func (t *sourceTable) scopeWithin(bounds tablestream.Scope) (*tablestream.Scope, error) {
	own := slices.IndexFunc(t.Columns, func(c rules.Column) bool { return c.ID == bounds.Column })
	if own < 0 {
		return nil, errors.New("the bounds are not known")
	}
	if t.stream.isMerged {
		bounds.Shards = []string{t.shard()}
	}

	d := t.stream.definition
	for i, c := range d.Columns[:d.VectorColumn(0)] {
		if t.projection.SourceOf(i) == own {
			bounds.Column = c.ID
			return scopes.Fit(bounds, d)
		}
	}
	return nil, fmt.Errorf("a rule hides or converts the partitioning column %s", t.Columns[own].Name)
}

// findRescoping is called when the rules were applied to a stream. It returns nil unless the next definition, which may be nil,
// has another epoch in which only some rows differ.
func (set *Streams) findRescoping(s *tableStream, next *tablestream.Definition) *rescoping {
	r, before := s.rescoping, s.shardVersions
	s.rescoping, s.shardVersions = nil, nil
	if next == nil {
		return nil
	}

	s.noteShardVersions()
	switch {
	case !set.takesScopes(s) || next.Epoch == s.definition.Epoch:
		return nil
	case r != nil:
		return r
	case !s.isMerged || !keepsEncodings(s.definition, next):
		return nil
	}
	return s.compareShards(before)
}

func (s *tableStream) noteShardVersions() {
	if !s.isMerged {
		return
	}

	s.shardVersions = map[string]shardVersion{}
	for _, t := range s.members {
		if t.digest == "" {
			t.digest = rules.Digest(t.Epoch, t.Reshapes, t.Columns, t.Key, t.FormerNames)
		}
		s.shardVersions[t.shard()] = shardVersion{t.Serial, t.digest}
	}
}

// compareShards returns the shards that have come, gone or changed. It returns nil if there are no others, or if changes are lost.
func (s *tableStream) compareShards(before map[string]shardVersion) *rescoping {
	r, events := &rescoping{}, map[string]string{}
	for shard := range before {
		events[shard] = "has left"
	}

	hasOthers := false
	for _, t := range s.members {
		switch shard := t.shard(); {
		case before[shard].serial != t.Serial:
			events[shard], r.awaited = "is new", append(r.awaited, t)
		case t.IsStale:
			return nil
		case before[shard].digest != t.digest:
			events[shard] = "was altered or rewritten"
		default:
			hasOthers = true
			delete(events, shard)
		}
	}
	if haveOwnNames := len(s.shardVersions) == len(s.members); !hasOthers || len(events) == 0 || !haveOwnNames {
		return nil
	}

	r.isOptional = len(r.awaited) == 0
	shards := slices.Sorted(maps.Keys(events))
	r.scope, r.reason = (&tablestream.Scope{Shards: shards}).Union(nil), "the shard "+shards[0]+" "+events[shards[0]]
	return r
}

// keepsEncodings reports whether a merged table gives the same fields to the rows of a shard that has not changed.
func keepsEncodings(old, next *tablestream.Definition) bool {
	return old.SecretID == next.SecretID && !slices.ContainsFunc(next.Columns, func(c tablestream.Column) bool {
		i := slices.IndexFunc(old.Columns, func(was tablestream.Column) bool { return was.ID == c.ID })
		if i < 0 {
			return false
		}
		a, b := table.TypeOf(old.Columns[i].Schema.Schema), table.TypeOf(c.Schema.Schema)
		return a.Kind != b.Kind && !(a.Kind.IsInteger() && b.Kind.IsInteger())
	})
}

// announce tells the sinks in which scope a stream's definition differs from the one before it.
func (set *Streams) announce(s *tableStream, r *rescoping, before *tablestream.Definition) {
	set.out.send(s, streamformat.Header{
		Kind:        streamformat.Invalid,
		Position:    set.out.position(invalidSlot),
		Reason:      r.reason,
		IsRewrite:   !r.hasGap,
		IsOptional:  r.isOptional,
		Scope:       r.scope,
		FormerEpoch: before.Epoch,
	}, nil)

	set.loads.awaitSnapshot(s, r.awaited)
	if d := s.definition; rules.Digest(before.Columns, before.Key) == rules.Digest(d.Columns, d.Key) {
		set.scheduler.Loads.GoOn(s.route.Topic)
	} else {
		set.scheduler.Loads.Restart(s.route.Topic)
	}
}

// membersIn returns the indexes of those of [tableStream.tablesToRead] that have rows in a scope. Nil stands for all rows.
func (s *tableStream) membersIn(scope *tablestream.Scope) (indexes []int, _ error) {
	if scope == nil {
		for i := range s.tablesToRead() {
			indexes = append(indexes, i)
		}
		return indexes, nil
	}
	if s.document != nil || !s.canBeRead() {
		return nil, load.ErrNoScope
	}

	f, err := scopes.NewFilter(scope, s.definition)
	if err != nil {
		return nil, load.ErrNoScope
	}
	for i, t := range s.members {
		switch {
		case s.isMerged && !f.HasShard(t.shard()):
		case f.Column >= 0 && t.projection.SourceOf(f.Column) < 0:
			return nil, load.ErrNoScope
		default:
			indexes = append(indexes, i)
		}
	}
	return indexes, nil
}
