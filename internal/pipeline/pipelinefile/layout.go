package pipelinefile

import (
	"errors"
	"fmt"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// LayoutOf returns the layout that a rule gives its tables.
func LayoutOf(r api.TableRule) tablestream.Layout {
	return tablestream.Layout{PartitionBy: r.PartitionBy, SortBy: r.SortBy}
}

// AutoFreshness is the freshness of a target whose tables commit as often as they can afford.
const AutoFreshness = "auto"

// ParseFreshness reads a freshness that is a time.
func ParseFreshness(text string) (time.Duration, error) {
	freshness, err := time.ParseDuration(text)
	if err != nil || freshness < time.Second || freshness > streamspec.MaxFreshness {
		return 0, errors.New("it must be a time from 1s to 1h, such as 30s or 2m")
	}
	return freshness, nil
}

// checkLayouts leaves the columns to the targets, which know their types.
func checkLayouts(p api.Pipeline) error {
	var problems []error
	for i, rule := range p.Tables {
		if err := LayoutOf(rule).Check(); err != nil {
			problems = append(problems, fmt.Errorf("tables: in rule %d, %w", i+1, err))
		}
		if _, err := ParseFreshness(rule.Freshness); err != nil && rule.Freshness != "" {
			problems = append(problems, fmt.Errorf("tables: in rule %d, freshness: %w", i+1, err))
		}
	}

	for _, name := range TargetNames(p) {
		if text := p.Targets[name].Freshness; text != "" && text != AutoFreshness {
			if _, err := ParseFreshness(text); err != nil {
				problems = append(problems, fmt.Errorf("targets.%.48s.freshness: %w, or auto", name, err))
			}
		}
	}
	return errors.Join(problems...)
}
