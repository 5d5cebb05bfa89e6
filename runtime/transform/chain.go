package transform

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

// Record is a record on its way between a connector and a topic.
type Record = smt.Record

// Each router can multiply the length of a topic, by as much as its settings are long.
const (
	maxTopicBytes   = 1 << 10
	maxPatternBytes = 1 << 10 // of a setting from which names are made
	maxSettingBytes = 64 << 10
)

// Transforms that copy fields can multiply a record. It may grow by this factor, and by so many bytes more.
const (
	maxGrowthFactor = 8
	maxGrowthBytes  = 1 << 20
)

// Chain applies the transforms of a connector in their order. It is used by one goroutine.
type Chain struct {
	steps []step
}

type step struct {
	alias     string
	transform smt.Transform
	predicate smt.Predicate // nil: the transform always applies
	isNegated bool
	bypassed  func(*Record) // is told of the records that the predicate keeps away; may be nil
	watches   []*topicWatch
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

// Warning returns the warnings of all transforms, one a line, or "" if there are none. It is safe for concurrent use.
func (c *Chain) Warning() string {
	var warnings []string
	for _, s := range c.steps {
		for _, w := range s.watches {
			if warning := w.warning(); warning != "" && !slices.Contains(warnings, warning) {
				warnings = append(warnings, warning)
			}
		}
		if t, canWarn := s.transform.(interface{ Warning() string }); canWarn {
			if warning := t.Warning(); warning != "" {
				text, isLasting := strings.CutPrefix(warning, connectapi.LastingPrefix)
				if text = "transforms." + s.alias + "." + text; isLasting {
					text = connectapi.LastingPrefix + text
				}
				warnings = append(warnings, text)
			}
		}
	}
	return strings.Join(warnings, "\n")
}

// Apply changes a record. keep is false if a transform has dropped it.
func (c *Chain) Apply(r *Record) (keep bool, err error) {
	if c.Empty() {
		return true, nil
	}

	maxBytes := maxGrowthFactor*sizeOf(r) + maxGrowthBytes
	for i := range c.steps {
		s := &c.steps[i]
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

		keep, err := s.transform.Apply(r)
		if len(r.Topic) > maxTopicBytes {
			err = fmt.Errorf("the new topic has %d bytes, and the limit is %d", len(r.Topic), maxTopicBytes)
		} else if size := sizeOf(r); size > maxBytes {
			err = fmt.Errorf("the record has grown to %d bytes, and its limit is %d", size, maxBytes)
		}
		if err != nil {
			return false, connectapi.DataError(fmt.Errorf("transform %s: %w", s.alias, err))
		}
		if !keep {
			return false, nil
		}
	}
	return true, nil
}

func sizeOf(r *Record) int {
	size := len(r.Key.Encoded()) + len(r.Value.Encoded())
	for i := range r.Headers {
		size += len(r.Headers[i].Name) + len(r.Headers[i].Value.Encoded())
	}
	return size
}
