package pipelinefile

import (
	"errors"
	"fmt"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/rest/api"
)

// LayoutOf returns the layout that a rule gives its tables.
func LayoutOf(r api.TableRule) tablestream.Layout {
	return tablestream.Layout{PartitionBy: r.PartitionBy, SortBy: r.SortBy}
}

// maxFreshness leaves a commit a minute before its table counts as behind.
const maxFreshness = api.MaxHealthyLag - time.Minute

// ParseFreshness reads the freshness of a target.
func ParseFreshness(text string) (time.Duration, error) {
	freshness, err := time.ParseDuration(text)
	if err != nil || freshness < time.Second || freshness > maxFreshness {
		return 0, fmt.Errorf("it must be a time from 1s to %.0fm, such as 30s or 2m", maxFreshness.Minutes())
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
	}

	for _, name := range TargetNames(p) {
		if text := p.Targets[name].Freshness; text != "" {
			if _, err := ParseFreshness(text); err != nil {
				problems = append(problems, fmt.Errorf("targets.%.48s.freshness: %w", name, err))
			}
		}
	}
	return errors.Join(problems...)
}
