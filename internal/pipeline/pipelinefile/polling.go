package pipelinefile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/rest/api"
)

// PollingOf returns how a pipeline that polls reads one of its sources. The file has passed [Check].
func PollingOf(p api.Pipeline, source api.PipelineSource) pollspec.Spec {
	every, _ := ParseInterval(source.Every)               // 0 if it is left out
	compareEvery, _ := ParseInterval(source.CompareEvery) // the same
	spec := pollspec.Spec{
		Every:         cmp.Or(every, pollspec.DefaultEvery),
		CompareEvery:  cmp.Or(compareEvery, pollspec.DefaultCompareEvery),
		RowsPerSecond: p.Loads.RowsPerSecond,
		Queries:       map[string]pollspec.Query{},
		Copy:          KindOf(p).CopySetting(),
	}
	if spec.Copy != "" {
		threads, _ := strconv.Atoi(strings.TrimSpace(source.Config["snapshot.max.threads"])) // 0 unless it is set
		spec.Readers = cmp.Or(p.Loads.Readers, max(threads, 0))
	}

	for _, rule := range p.Tables {
		overlap, _ := overlapOf(rule) // it was checked
		spec.Cursors = append(spec.Cursors, pollspec.Cursor{Match: rule.Match, Column: rule.Cursor, Overlap: overlap})
	}
	for name, query := range p.Queries {
		spec.Queries[name] = pollspec.Query(query)
	}
	return spec
}

func checkCursorsAndQueries(p api.Pipeline) error {
	var problems []error
	for i, rule := range p.Tables {
		if _, err := overlapOf(rule); err != nil {
			problems = append(problems, fmt.Errorf("tables: the overlap of rule %d %w", i+1, err))
		}
	}

	for _, name := range slices.Sorted(maps.Keys(p.Queries)) {
		if err := checkName("queries", name); err != nil {
			problems = append(problems, err)
		} else if strings.Trim(p.Queries[name].SQL, "; \t\r\n") == "" {
			problems = append(problems, fmt.Errorf(`queries.%s needs "sql", with a SELECT`, name))
		}
	}
	return errors.Join(problems...)
}

// overlapOf returns the overlap of a rule as a number, or in seconds.
func overlapOf(rule api.TableRule) (int64, error) {
	switch n, err := strconv.ParseUint(rule.Overlap, 10, 62); {
	case rule.Overlap == "":
		return pollspec.DefaultOverlap, nil
	case rule.Cursor == "":
		return 0, errors.New("has no effect without a cursor")
	case err == nil:
		return int64(n), nil
	}

	interval, err := ParseInterval(rule.Overlap)
	if err != nil {
		return 0, fmt.Errorf("%w, or a whole number", err)
	}
	return int64(interval.Seconds()), nil
}
