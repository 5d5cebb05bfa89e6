package transform

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/truncation"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// Record is a record on its way between a connector and a topic.
type Record = smt.Record

const (
	maxPatternBytes = 1 << 10 // of a setting from which names are made
	maxSettingBytes = 64 << 10
)

// largeRecord is the size from which the headers that transforms add are copied. Each would otherwise keep the whole
// value from which it was taken, and each transform makes a new one.
const largeRecord = 64 << 10

// Chain applies the transforms of a connector in their order. It is used by one goroutine.
type Chain struct {
	steps []step
	keys  *keyWatch // may be nil

	events           truncation.Finder
	dropsTruncations bool
}

type step struct {
	alias     string
	transform smt.Transform
	predicate smt.Predicate // nil: the transform always applies
	isNegated bool
	selection selection
	bypassed  func(*Record) // is told of the records that the predicate keeps away; may be nil
	watches   []*topicWatch

	truncations truncationRole
}

// Empty reports whether the chain has no transforms.
func (c *Chain) Empty() bool { return len(c.steps) == 0 }

// SetLogger sets where the transforms write their warnings.
func (c *Chain) SetLogger(log *slog.Logger) {
	for _, s := range c.steps {
		if t, ok := s.transform.(interface{ SetLogger(*slog.Logger) }); ok {
			t.SetLogger(log.With("transform", s.alias))
		}
	}
}

// Conditions returns what the transforms have found in records. It is safe for concurrent use.
func (c *Chain) Conditions() []connectapi.Condition {
	conditions := c.keys.conditions()
	for _, s := range c.steps {
		add := func(setting string, found connectapi.Condition) {
			isSame := func(other connectapi.Condition) bool { return other.Message == found.Message }
			if found.Message != "" && !slices.ContainsFunc(conditions, isSame) {
				found.Subject.Setting = setting
				conditions = append(conditions, found)
			}
		}
		for _, w := range s.watches {
			add(w.key, connectapi.Condition{Code: "topic-pattern-unmatched", Severity: connectapi.SeverityWarning, Message: w.warning()})
		}

		found := connectapi.Condition{Code: "transform-mismatch", Severity: connectapi.SeverityWarning}
		if t, canWarn := s.transform.(interface{ Warning() string }); canWarn {
			found.Message = t.Warning()
		}
		if t, canLoseDeletes := s.transform.(interface{ LostDeletes() string }); canLoseDeletes && t.LostDeletes() != "" {
			found = connectapi.Condition{Code: "deletes-lost", Severity: connectapi.SeverityDataLoss, Message: t.LostDeletes()}
		}
		if found.Message != "" {
			found.Message = "transforms." + s.alias + "." + found.Message
			add("transforms."+s.alias, found)
		}
	}
	return conditions
}

// Apply changes a record. keep is false if a transform has dropped it. If ctx ends between two transforms, Apply returns its
// error, which is not the record's fault: a long chain of slow patterns can take hours.
func (c *Chain) Apply(ctx context.Context, r *Record) (keep bool, err error) {
	if _, isMarker := truncation.MarkerTable(r.Key, r.Value, r.Headers); isMarker {
		return c.routeMarker(c.steps, r)
	}
	if c.Empty() {
		return true, nil
	}

	firstSize := sizeOf(r)
	r.PlainTimes = r.PlainTimes[:0]
	for i := range c.steps {
		if i > 0 && ctx.Err() != nil {
			return false, ctx.Err()
		}

		s := &c.steps[i]
		c.keys.beforeStep(i, r)
		for _, w := range s.watches {
			w.see(r.Topic)
		}
		if s.predicate != nil {
			isTrue, err := s.predicate(r)
			if err != nil {
				return false, connectapi.DataError(fmt.Errorf("the predicate of transform %s: %w", s.alias, err))
			}
			if isTrue == s.isNegated {
				if s.bypassed != nil {
					s.bypassed(r)
				}
				continue
			}
		}

		if s.truncations.takesRows && c.events.Is(r.Value, truncation.OpTruncate) {
			c.markTruncation(r)
			return c.routeMarker(c.steps[i:], r)
		}

		oldHeaders := len(r.Headers)
		keep, err := s.transform.Apply(r)
		if err == nil {
			err = checkSize(r, firstSize)
		}
		if err == nil && len(r.Headers) > 0 {
			err = checkSchemas(r)
		}
		if err != nil {
			return false, connectapi.DataError(fmt.Errorf("transform %s: %w", s.alias, err))
		}
		if !keep {
			return false, nil
		}

		for h := oldHeaders; firstSize > largeRecord && h < len(r.Headers); h++ {
			r.Headers[h].Value = r.Headers[h].Value.Clone()
		}
	}
	c.keys.afterChain(r)
	return true, nil
}

func checkSize(r *Record, firstSize int) error {
	if len(r.Topic) > smt.MaxTopicBytes {
		return fmt.Errorf("the new topic has %d bytes, and the limit is %d", len(r.Topic), smt.MaxTopicBytes)
	}
	return smt.CheckGrowth(firstSize, sizeOf(r))
}

func sizeOf(r *Record) int {
	size := len(r.Key.Encoded()) + len(r.Value.Encoded())
	for i := range r.Headers {
		size += len(r.Headers[i].Name) + len(r.Headers[i].Value.Encoded())
	}
	return size
}
