package pipelinefile

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// HidingRules returns the rules of a file, each with the file's mask and exclude for all tables. If it has those, a last rule
// stands for the tables that no other rule matches. So the result says what is hidden, and not which tables are taken.
func HidingRules(p api.Pipeline) []api.TableRule {
	if len(p.Exclude)+len(p.Mask) == 0 {
		return p.Tables
	}

	rules := append(slices.Clone(p.Tables), api.TableRule{Match: "*"})
	for i := range rules {
		rules[i].Exclude, rules[i].Mask = slices.Concat(rules[i].Exclude, p.Exclude), streamspec.JoinMasks(rules[i].Mask, p.Mask)
	}
	return rules
}

// checkHiding checks the keys that hide columns, and those that allow them.
func checkHiding(p api.Pipeline) error {
	var problems []error
	checkMasks := func(masks map[string]string, format string, args ...any) {
		for _, column := range slices.Sorted(maps.Keys(masks)) {
			if mask := masks[column]; mask != tablestream.Hashed && mask != tablestream.Nulled {
				problems = append(problems, fmt.Errorf(format+" must be hash or null", append([]any{column}, args...)...))
			}
		}
	}

	checkMasks(p.Mask, "mask: the mask of column %.60q")
	common := streamspec.Rule{Exclude: p.Exclude, Mask: p.Mask}
	for i, rule := range p.Tables {
		checkMasks(rule.Mask, "tables: the mask of column %.60q in rule %d", i+1)
		problems = append(problems, checkChoice(fmt.Sprintf("tables: new_columns in rule %d", i+1), rule.NewColumns,
			streamspec.WaitForNewColumns, streamspec.AllowNewColumns))
		problems = append(problems, checkChoice(fmt.Sprintf("tables: on_error in rule %d", i+1), rule.OnError,
			streamspec.StopOnError, streamspec.SetNullOnError))

		if at := slices.IndexFunc(rule.Allow, common.HidesName); at >= 0 {
			problems = append(problems, fmt.Errorf("tables: rule %d allows the column %.60q, which the file hides in all tables. "+
				"Hide it in the rules of the other tables instead", i+1, rule.Allow[at]))
		}
	}
	return errors.Join(problems...)
}
