package pipelinefile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/pollspec"
	"github.com/penstockio/penstock/rest/api"
)

// Polls reports whether a pipeline does without its source's log. A one-off copy does too.
func Polls(p api.Pipeline) bool { return FirstSource(p).Changes == pollspec.Poll }

// IsCopy reports whether a pipeline is that of penstock copy.
func IsCopy(p api.Pipeline) bool { return Polls(p) && FirstSource(p).Config[pollspec.CopyKey] != "" }

// PollingOf returns how a pipeline that polls reads its source.
func PollingOf(p api.Pipeline) (pollspec.Spec, error) {
	var problems []error
	interval := func(key, text string, usual time.Duration) time.Duration {
		parsed, err := ParseInterval(cmp.Or(text, usual.String()))
		if err != nil {
			problems = append(problems, fmt.Errorf("source.%s %w", key, err))
		}
		return parsed
	}

	spec := pollspec.Spec{
		Every:         interval("every", p.Source.Every, pollspec.DefaultEvery),
		CompareEvery:  interval("compare_every", p.Source.CompareEvery, pollspec.DefaultCompareEvery),
		RowsPerSecond: p.Loads.RowsPerSecond,
		Queries:       map[string]pollspec.Query{},
		Copy:          p.Source.Config[pollspec.CopyKey],
	}
	for i, rule := range p.Tables {
		overlap, err := overlapOf(rule)
		if err != nil {
			problems = append(problems, fmt.Errorf("tables: the overlap of rule %d %w", i+1, err))
		}
		spec.Cursors = append(spec.Cursors, pollspec.Cursor{Match: rule.Match, Column: rule.Cursor, Overlap: overlap})
	}
	for _, name := range slices.Sorted(maps.Keys(p.Queries)) {
		if err := checkName("queries", name); err != nil {
			problems = append(problems, err)
		} else if strings.Trim(p.Queries[name].SQL, "; \t\r\n") == "" {
			problems = append(problems, fmt.Errorf(`queries.%s needs "sql", with a SELECT`, name))
		}
		spec.Queries[name] = pollspec.Query(p.Queries[name])
	}
	return spec, errors.Join(problems...)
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

// checkPolling refuses the keys that do not fit the way in which a pipeline gets its changes.
func checkPolling(p api.Pipeline) error {
	if err := checkChoice("source.changes", p.Source.Changes, "log", pollspec.Poll); err != nil {
		return err
	}

	var problems []error
	refuse := func(reason string, isSet map[string]bool) {
		for _, key := range slices.Sorted(maps.Keys(isSet)) {
			if isSet[key] {
				problems = append(problems, fmt.Errorf("%s %s", key, reason))
			}
		}
	}

	if !Polls(p) {
		refuse("only applies to polling. Remove it, or set source.changes to poll", map[string]bool{
			"source.every":         p.Source.Every != "",
			"source.compare_every": p.Source.CompareEvery != "",
			"queries":              len(p.Queries) > 0,
			"tables: cursor":       slices.ContainsFunc(p.Tables, func(r api.TableRule) bool { return r.Cursor+r.Overlap != "" }),
		})
		return errors.Join(problems...)
	}

	needLog := map[string]bool{
		"source.replica_identity": p.Source.ReplicaIdentity != "",
		"source.max_retained_wal": p.Source.MaxRetainedWAL != "",
		"documents":               len(p.Documents) > 0,
		"topics":                  p.Topics != "",
	}
	for name, target := range p.Targets {
		needLog[fmt.Sprintf("targets.%.60s: consistency: transactional", name)] = target.Consistency == "transactional"
		needLog[fmt.Sprintf("targets.%.60s: schema: database", name)] = target.Schema == "database"
		needLog[fmt.Sprintf("targets.%.60s: old_values", name)] = target.HasOldValues
	}
	refuse("needs the source's binlog or WAL, which polling and penstock copy do not read. Remove it", needLog)

	_, err := PollingOf(p)
	return errors.Join(append(problems, err)...)
}
