package removal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/topicrules"
	"github.com/penstockio/penstock/internal/format/truncation"
	"github.com/penstockio/penstock/runtime/transform"
)

// Inputs are the topics of a sink. They are only asked for at a truncation.
type Inputs interface {
	// Topics returns all topics that any task of the sink reads, or has read.
	Topics() []string

	// CountPartitions returns how many partitions one of them has.
	CountPartitions(ctx context.Context, topic string) (int, error)
}

// StopError is the error for a record about which the user has to decide. No error policy may skip that record.
type StopError struct{ Message string }

func (e *StopError) Error() string { return e.Message }

// Gate applies the transforms of a sink task, and stops the deletes and truncations that must not reach its plugin. It is used by
// one goroutine.
type Gate struct {
	policy *Policy // may be nil
	chain  *transform.Chain
	inputs Inputs

	stopsAtDeletes bool
	before, after  truncation.Finder // the transforms; each remembers a schema
}

// NewGate returns the gate of a task. Without a policy, it only drops the markers of truncations.
func NewGate(policy *Policy, chain *transform.Chain, inputs Inputs) *Gate {
	if policy == nil {
		chain.DropTruncations()
		return &Gate{chain: chain}
	}
	return &Gate{policy: policy, chain: chain, inputs: inputs, stopsAtDeletes: policy.holds(policy.sink.LacksDeleteSetting)}
}

// Apply is like [transform.Chain.Apply]. Its error may also be a [*StopError].
func (g *Gate) Apply(ctx context.Context, r *transform.Record) (keep bool, err error) {
	if g.policy == nil {
		return g.chain.Apply(ctx, r)
	}
	if table, isMarker := truncation.MarkerTable(r.Key, r.Value, r.Headers); isMarker {
		return g.applyToTruncation(ctx, r, table)
	}
	if g.before.Is(r.Value, truncation.OpTruncate) {
		return g.applyToTruncation(ctx, r, g.before.Table(r.Value))
	}

	keep, err = g.chain.Apply(ctx, r)
	if keep && g.stopsAtDeletes && (r.Value.IsNull() || g.after.Is(r.Value, truncation.OpDelete)) {
		return false, &StopError{fmt.Sprintf("topic %s deletes a row, and the sink was not told what to do about deletes. %s",
			r.Origin.Topic, g.policy.sink.DeleteChoices)}
	}
	return keep, err
}

func (g *Gate) applyToTruncation(ctx context.Context, r *transform.Record, table string) (keep bool, err error) {
	p := g.policy.forTopic(r.Origin.Topic)
	isRouted := slices.ContainsFunc(r.Headers, func(h connectapi.Header) bool { return h.Name == topicrules.RoutedHeader })
	if p.isToldToKeepRows() {
		return false, nil
	}

	stop := func(reason, choices string) error {
		return &StopError{fmt.Sprintf("table %s of topic %s was truncated, but %s. %s", table, r.Origin.Topic, reason, choices)}
	}
	keep, err = g.chain.Apply(ctx, r)
	switch {
	case errors.Is(err, transform.ErrSplitTruncation):
		return false, stop("a transform chooses the table for each row",
			"Remove those rows yourself and skip the record, or set "+connectapi.TruncateKey+"=false to keep the rows")
	case err != nil && ctx.Err() != nil:
		return false, err
	case err != nil:
		return false, stop("the transforms refuse that event: "+err.Error(),
			"Put ExtractNewRecordState before them, or set "+connectapi.TruncateKey+"=false to keep the rows")
	case !keep:
		return false, nil
	case !r.Value.IsNull() && p.holds(p.sink.StoresEvents):
		return true, nil
	}

	reason := p.obstacle()
	if reason == "" && !p.isToldToTruncate() {
		if reason, err = g.otherInput(ctx, r.Origin, table, isRouted); err != nil {
			return false, err
		}
	}
	if reason != "" {
		return false, stop(reason, p.choices())
	}

	r.Key = connectapi.Value{} // plugins look no further at a record with a key
	if !g.after.Is(r.Value, truncation.OpTruncate) {
		r.Value = truncation.Event(table)
	}
	return true, nil
}

// otherInput returns why the sink's table may have rows that a truncation must not remove, or "". Those are the rows of other
// tables, and later rows of other partitions.
func (g *Gate) otherInput(ctx context.Context, origin connectapi.Origin, table string, isRouted bool) (reason string, _ error) {
	// The source may have routed several tables to a topic that is not named after one. A mirror only adds a prefix.
	if !strings.HasSuffix("_"+simplified(origin.Topic), "_"+simplified(table)) {
		return "the source has renamed its topic, which may have the rows of other tables too", nil
	}
	if isRouted {
		return "the source's transforms change topics, so this one may have the rows of other tables too", nil
	}
	if reason := g.policy.sharedTable(origin.Topic, g.inputs.Topics()); reason != "" {
		return reason, nil
	}

	count, err := g.inputs.CountPartitions(ctx, origin.Topic)
	if err != nil {
		return "", connectapi.Retry(fmt.Errorf("counting the partitions of topic %s: %w", origin.Topic, err), 0)
	}
	if count > 1 {
		return fmt.Sprintf("the topic has %d partitions, so it is not known which rows came before that. If you "+
			"remove all rows, send the present ones again afterwards, with penstock connector snapshot", count), nil
	}
	return "", nil
}
