package control

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/rest/api"
)

// addProposals proposes entries of types for the numbers that would become text and for keys of 16 bytes, and of extract for
// collections.
func (f Forecast) addProposals(plan *api.PipelinePlan) {
	if f.Resolved == nil {
		return
	}

	for _, target := range f.Resolved.Targets {
		if entries := f.proposeTypes(target); len(entries) > 0 {
			plan.Proposals = append(plan.Proposals, api.PlanProposal{
				Key:     "types",
				Subject: target.Name,
				Message: "Target " + target.Name + " would store some numbers as text. These entries make them decimals. " +
					"A value with more digits would then stop its table, since nothing is rounded",
				Entries: entries,
			})
		}
		if key := f.findBinaryUUIDKey(target); key != "" {
			plan.Proposals = append(plan.Proposals, api.PlanProposal{
				Key:     "types",
				Subject: target.Name,
				Message: "The key " + key + " has 16 bytes. If such columns hold UUIDs, this entry makes them UUIDs in target " + target.Name,
				Entries: []string{fmt.Sprintf("- {from: %q, to: uuid}", binaryUUID)},
			})
		}
	}

	for _, t := range f.Source.Tables {
		if entries := proposeExtractions(t); len(entries) > 0 {
			plan.Proposals = append(plan.Proposals, api.PlanProposal{
				Key:     "extract",
				Subject: t.Name.String(),
				Message: fmt.Sprintf("In the rule for %s, these entries make columns of the usual fields in its first %d documents",
					t.Name, t.Values.Rows),
				Entries: entries,
			})
		}
	}
}

// hasChoiceOfTypes reports whether entries of types would give a target's columns better types.
func hasChoiceOfTypes(target *features.Part) bool {
	isFile := target.Can().CutsOver && !slices.Contains(target.Parts(), "host") // such a database has neither decimals nor UUIDs
	return target.HasSetting(tablestream.TypesKey) && !isFile
}

// hasChosenType reports whether an entry in the types of a target matches a column.
func hasChosenType(target *features.Part, of tablestream.Name, c tablestream.Column) bool {
	return slices.ContainsFunc(target.Target.Types, func(r api.TypeRule) bool {
		return columntypes.Matches(tablestream.TypeRule(r), of, c)
	})
}

// binaryUUID is the type in which MySQL's applications store UUIDs.
const binaryUUID = "binary(16)"

// findBinaryUUIDKey returns the name of a key column that may have UUIDs and would lose its type in a target, or "".
func (f Forecast) findBinaryUUIDKey(target *features.Part) string {
	if !hasChoiceOfTypes(target) {
		return ""
	}

	for _, t := range f.Source.Tables {
		if t.Definition == nil {
			continue
		}
		for _, i := range t.Definition.Key {
			c := t.Definition.Columns[i]
			losesType := slices.ContainsFunc(f.Targets[target.Name][t.Topic].Columns, func(planned plans.ReplicaColumn) bool {
				return planned.Source == c.Name && !strings.HasSuffix(strings.ToLower(planned.Type), binaryUUID)
			})
			if losesType && columntypes.IsDeclaredAs(table.TypeOf(c.Schema.Schema), binaryUUID) && !hasChosenType(target, t.Name, c) {
				return t.Name.String() + "." + c.Name
			}
		}
	}
	return ""
}

func (f Forecast) proposeTypes(target *features.Part) (entries []string) {
	if !hasChoiceOfTypes(target) {
		return nil
	}

	isProposed := map[tablestream.ColumnName]bool{} // several servers have the same tables
	for _, t := range f.Source.Tables {
		if t.Definition == nil {
			continue
		}
		for _, c := range t.Definition.Columns {
			name := tablestream.ColumnName{Table: t.Name, Column: c.Name}
			hasEntry := isProposed[name] || hasChosenType(target, t.Name, c)
			if becomesText(c, target, f.Targets[target.Name][t.Topic]) && !hasEntry {
				entries, isProposed[name] = append(entries, f.proposeDecimal(t, c)), true
			}
		}
	}
	return entries
}

var nativeText = regexp.MustCompile(`(?i)text|string|char`)

// becomesText reports whether a column has numbers that a target has no decimal for. Files have no types of their own,
// so their plan repeats that of the column. So does that of a store of documents, which holds all decimals alike.
func becomesText(c tablestream.Column, target *features.Part, replica plans.PlannedReplica) bool {
	t, writesFiles := table.TypeOf(c.Schema.Schema), target.Can().WritesPerCommit > 0
	return columntypes.IsWideDecimal(t) && slices.ContainsFunc(replica.Columns, func(planned plans.ReplicaColumn) bool {
		return planned.Source == c.Name && (nativeText.MatchString(planned.Type) || writesFiles && planned.Type == t.String())
	})
}

// A pattern has no escapes, and its last dot ends the name of the table.
var asWildcards = strings.NewReplacer("*", "?", ".", "?")

// patternFor returns a value for the key column of types that matches only one column, or "" if there is none. An entry
// matches the names both before and after rename, so either may also be that of another column.
func (f Forecast) patternFor(of tablestream.Name, c tablestream.Column) string {
	for _, name := range []string{c.NameInRules(), c.Name} {
		rule := tablestream.TypeRule{Column: strings.ReplaceAll(of.String(), "*", "?") + "." + asWildcards.Replace(name)}
		hasOtherMatch := func(t plans.PlannedTable) bool {
			if t.Definition == nil || !rule.MatchesName(tablestream.ColumnName{Table: t.Name, Column: name}) {
				return false
			}
			return slices.ContainsFunc(t.Definition.Columns, func(other tablestream.Column) bool {
				return (t.Name != of || other.Name != c.Name) && columntypes.Matches(rule, t.Name, other)
			})
		}
		if !slices.ContainsFunc(f.Source.Tables, hasOtherMatch) {
			return rule.Column
		}
	}
	return ""
}

func (f Forecast) proposeDecimal(t plans.PlannedTable, c tablestream.Column) string {
	pattern := f.patternFor(t.Name, c)
	if pattern == "" {
		return fmt.Sprintf("# an entry for %s would also match another column: give it another name with rename",
			inYAML(t.Name.String()+"."+c.NameInRules()))
	}

	sample, column := cmp.Or(t.Values, &plans.ValueSample{}), inYAML(pattern)
	digits, isSampled := sample.Digits[c.Name]
	basis := "a guess, since no value was sampled"
	if isSampled {
		basis = fmt.Sprintf("%d rows have up to %d digits before the point, and %d after it", sample.Rows, digits.Whole, digits.Fraction)
	}

	if to, exists := columntypes.DecimalFor(digits); exists {
		return fmt.Sprintf("- {column: %s, to: %q} # %s", column, to, basis)
	}
	return fmt.Sprintf("# %s needs more than %d digits: %s", column, columntypes.LakeDigits, basis)
}

func proposeExtractions(t plans.PlannedTable) (entries []string) {
	if t.Values == nil {
		return nil
	}

	isTaken := map[string]bool{}
	for _, c := range t.Columns {
		isTaken[c.Name], isTaken[c.To] = true, true
	}
	for _, field := range t.Values.Fields {
		if field.Path == "_id" {
			continue
		}

		name := namestyle.SnakeCase.Apply(field.Path)
		for isTaken[name] {
			name += "_"
		}
		isTaken[name] = true
		entries = append(entries, fmt.Sprintf("%s: {from: document, path: %s, type: %s}",
			inYAML(name), inYAML(field.Path), inYAML(field.Type)))
	}
	return entries
}

var plainInYAML, nullInYAML = regexp.MustCompile(`^[A-Za-z_][\w.]*$`), regexp.MustCompile(`(?i)^null$`)

func inYAML(text string) string {
	if plainInYAML.MatchString(text) && !nullInYAML.MatchString(text) {
		return text
	}
	return strconv.Quote(text)
}
