package copysync

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/rest/api"
)

// typesFlag has the entries of --types, which come first among the types of each target.
type typesFlag []api.TypeRule

// typeEntry matches an entry up to its comma. The commas in a type such as decimal(12,2) do not end it.
var typeEntry = regexp.MustCompile(`^\s*([^=,]+?)\s*[=:]\s*((?:[^,(]|\([^)]*\))+?)\s*(?:,|$)`)

func (f *typesFlag) String() string { return "" }
func (f *typesFlag) Type() string   { return "types" }

func (f *typesFlag) Set(text string) error {
	for hasMore := true; hasMore; hasMore = text != "" {
		found := typeEntry.FindStringSubmatch(text)
		if found == nil {
			return errors.New("it must be like zip=text or 'orders.total=decimal(12,2),zip=text'")
		}

		rule := api.TypeRule{Column: found[1], To: found[2]}
		if !strings.Contains(rule.Column, ".") {
			rule.Column = "*." + rule.Column
		}
		if strings.EqualFold(rule.To, "string") { // no database has that name
			rule.To = "text"
		}
		if tablestream.TypeRule(rule).Check() != nil {
			return fmt.Errorf("%.60q is no name of a type, such as text or decimal(12,2)", rule.To)
		}
		*f, text = append(*f, rule), text[len(found[0]):]
	}
	return nil
}

// applyTo gives all targets of a pipeline the entries.
func (f typesFlag) applyTo(p api.Pipeline) {
	for name, t := range p.Targets {
		t.Types = slices.Concat([]api.TypeRule(f), t.Types)
		p.Targets[name] = t
	}
}

// check returns an error for an entry that matches no column of a plan.
func (f typesFlag) check(plan api.PipelinePlan) error {
	var names []string
	for _, t := range plan.Tables {
		for _, c := range t.Columns {
			names = append(names, c.Name)
		}
	}

	for _, rule := range f {
		hasMatch := func(t api.PlannedTable) bool {
			return t.Problem != "" || slices.ContainsFunc(t.Columns, func(c api.PlannedColumn) bool { return matchesColumn(rule, t, c) })
		}
		if len(names) > 0 && !slices.ContainsFunc(plan.Tables, hasMatch) {
			nearest, _ := connectapi.Nearest(rule.Column[strings.LastIndexByte(rule.Column, '.')+1:], names)
			return fmt.Errorf("--types: %q matches no column. The nearest is %q",
				strings.TrimPrefix(rule.Column, "*."), cmp.Or(nearest, names[0]))
		}
	}
	return nil
}

func matchesColumn(rule api.TypeRule, t api.PlannedTable, c api.PlannedColumn) bool {
	namespace, name, _ := strings.Cut(t.Name, ".")
	of := tablestream.Name{Namespace: namespace, Table: name}
	matches := func(column string) bool {
		return tablestream.TypeRule(rule).MatchesName(tablestream.ColumnName{Table: of, Column: column})
	}
	return matches(c.Name) || c.To != "" && matches(c.To)
}

// isChosenAsText reports whether the first entry of types that names a column makes it text. The cells of a file are then read
// as they are, since 1.5 beside 1.10 would otherwise reach the target as 1.50.
func isChosenAsText(rules []api.TypeRule, t api.PlannedTable, c api.PlannedColumn) bool {
	at := slices.IndexFunc(rules, func(rule api.TypeRule) bool { return rule.From == "" && matchesColumn(rule, t, c) })
	if at < 0 {
		return false
	}
	chosen, err := columntypes.Parse(rules[at].To)
	return err == nil && chosen.Kind == table.String || strings.HasSuffix(strings.ToLower(rules[at].To), "text")
}
