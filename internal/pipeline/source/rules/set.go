package rules

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/jsonfields"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/settingname"
)

// hiding is what the rules do to a column. A higher one shows less.
type hiding int

const (
	shown hiding = iota
	hashed
	nulled
	excluded
)

var maskKinds = map[string]hiding{tablestream.Hashed: hashed, tablestream.Nulled: nulled}

// String returns the word for a hiding in package tablestream, or "" for shown.
func (h hiding) String() string {
	return [...]string{hashed: tablestream.Hashed, nulled: tablestream.Nulled, excluded: tablestream.Excluded}[h]
}

// Set is the rules of a connector, in their order.
type Set struct {
	SendsOriginals bool   // see streamspec.OriginalsKey
	Server         string // see streamspec.ServerKey
	Namespace      string // see streamspec.NamespaceKey

	// SplitsFields is true for topics, where a former name is that of a field whose values are in several columns.
	SplitsFields bool

	// TakesLastMembers says that the source's own functions read the last of a repeated JSON member, and not the first.
	TakesLastMembers bool

	// Lists reports whether NAMESPACE.TABLE passes table.include.list and table.exclude.list. It may be nil.
	Lists func(name string) bool

	rules      []*rule
	common     *rule // see streamspec.Rule.IsCommon; may be nil
	isImplicit bool  // no rule was given, so all tables are taken

	hiders map[string]*rule // the first rule that hides a name, by that name in lower case

	secret []byte
	models map[string]streamspec.Model

	queryKeys map[tablestream.Name][]string // see AddQuery
}

type rule struct {
	streamspec.Rule
	where  *expression // nil: all rows
	added  map[string]*expression
	fields map[string]*jsonfields.Field // of Extract

	vectors VectorRules // see UseModels
}

// Parse compiles the value of replica.rules. Its errors name the rule.
func Parse(text, secret string) (*Set, error) {
	var given []streamspec.Rule
	decoder := json.NewDecoder(strings.NewReader(cmp.Or(strings.TrimSpace(text), "[]")))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&given); err != nil {
		return nil, fmt.Errorf(`reading the rules, which are a JSON array such as [{"match": "orders"}]: %w`, err)
	}
	if decoder.More() {
		return nil, errors.New("reading the rules: there is more text after their array")
	}

	s := &Set{secret: []byte(secret), hiders: map[string]*rule{}}
	if s.isImplicit = !slices.ContainsFunc(given, func(r streamspec.Rule) bool { return !r.IsCommon }); s.isImplicit {
		given = append(given, streamspec.Rule{Match: "*"})
	}

	var problems []error
	for _, r := range given {
		compiled := &rule{Rule: r, added: map[string]*expression{}}
		if r.IsCommon {
			compiled.Match, s.common = "*", compiled
		} else {
			s.rules = append(s.rules, compiled)
		}

		if err := compiled.compile(secret != ""); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", s.titleOf(compiled), err))
		}
		for _, name := range slices.Concat(r.Exclude, slices.Collect(maps.Keys(r.Mask))) {
			s.hiders[strings.ToLower(name)] = cmp.Or(s.hiders[strings.ToLower(name)], compiled)
		}
	}
	return s, errors.Join(problems...)
}

// titleOf returns what a message calls a rule.
func (s *Set) titleOf(r *rule) string {
	if r.IsCommon {
		return "the mask or exclude for all tables"
	}
	return fmt.Sprintf("rule %d (match: %q)", slices.Index(s.rules, r)+1, r.Match)
}

// withCommon returns some rules, followed by the common one if there is one.
func (s *Set) withCommon(rules ...*rule) []*rule {
	if s.common == nil {
		return rules
	}
	return append(slices.Clip(rules), s.common)
}

// SelectOnlyByRules makes a set for which no rule was given select no table. Its common rule still applies.
func (s *Set) SelectOnlyByRules() {
	if s.isImplicit {
		s.rules = nil
	}
}

func (r *rule) compile(hasSecret bool) (err error) {
	switch {
	case r.Match == "":
		return errors.New("it needs match, the name of a table or a pattern with * and ?")
	case hasWildcard(r.To) || strings.HasPrefix(r.To, ".") || strings.HasSuffix(r.To, "."):
		return fmt.Errorf("to is %q, but must be the name of one table", r.To)
	case len(slices.Compact(slices.Sorted(slices.Values(r.Key)))) < len(r.Key):
		return errors.New("key has a column twice")
	case r.NewColumns != "" && r.NewColumns != streamspec.WaitForNewColumns && r.NewColumns != streamspec.AllowNewColumns:
		return fmt.Errorf(`new_columns is %q, but must be "wait" or "allow"`, r.NewColumns)
	case r.OnError != "" && r.OnError != streamspec.StopOnError && r.OnError != streamspec.SetNullOnError:
		return fmt.Errorf(`on_error is %q, but must be "stop" or "set_null"`, r.OnError)
	}

	for _, column := range slices.Sorted(maps.Keys(r.Mask)) {
		switch kind := maskKinds[r.Mask[column]]; {
		case kind == shown:
			return fmt.Errorf(`the mask of column %s is %q, but must be "hash" or "null"`, column, r.Mask[column])
		case kind == hashed && !hasSecret:
			return fmt.Errorf("the mask of column %s needs a key for its hash: set %s",
				column, settingname.Of(streamspec.SecretKey))
		}
	}

	for _, column := range r.Allow {
		if r.hidingOf(column) != shown {
			return fmt.Errorf("it both allows and hides the column %s. Remove one of the two", column)
		}
	}

	if r.Where != "" {
		if r.where, err = compileCondition(r.Where); err != nil {
			return fmt.Errorf("where: %w", err)
		}
	}
	for _, column := range slices.Sorted(maps.Keys(r.Add)) {
		if column == "" {
			return errors.New("add: a column needs a name")
		}
		if r.added[column], err = compile(r.Add[column]); err != nil {
			return fmt.Errorf("add: column %s: %w", column, err)
		}
	}
	return cmp.Or(r.compileExtractions(), r.checkRenames(), r.checkMapping())
}

func hasWildcard(pattern string) bool {
	return strings.ContainsAny(pattern, "*?")
}

// isCatchAll reports whether the rule says nothing of a table's own name.
func (r *rule) isCatchAll() bool {
	return strings.Trim(r.Match[strings.LastIndexByte(r.Match, '.')+1:], "*") == ""
}

// merges reports whether the rule can put several tables into one.
func (r *rule) merges() bool {
	return r.To != "" && hasWildcard(r.Match)
}

// hiddenNames returns the columns of the source that the rule names in exclude or mask.
func (r *rule) hiddenNames() []string {
	return slices.DeleteFunc(slices.Concat(r.Exclude, slices.Sorted(maps.Keys(r.Mask))), r.extracts)
}

// hidingOf ignores case, since MySQL does, and since that hides more.
func (r *rule) hidingOf(column string) hiding {
	if containsFold(r.Exclude, column) {
		return excluded
	}

	most := shown
	for name, kind := range r.Mask {
		if strings.EqualFold(name, column) {
			most = max(most, maskKinds[kind])
		}
	}
	return most
}

func containsFold(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(name, other) })
}

// ruleFor returns the first rule that matches a table, or one without effect.
func (s *Set) ruleFor(name tablestream.Name) *rule {
	for _, r := range s.rules {
		if tablestream.Matches(r.Match, name) {
			return r
		}
	}
	return noRule
}

var noRule = &rule{}

// Replicates reports whether a rule matches a table.
func (s *Set) Replicates(name tablestream.Name) bool {
	return s.ruleFor(name) != noRule
}

// Allows reports whether the lists of tables let a source read a table. They never let it read the marks of a cutover.
// They do not apply to queries.
func (s *Set) Allows(name tablestream.Name) bool {
	if _, isQuery := s.queryKeys[name]; isQuery {
		return true
	}
	return name.Table != streamspec.CutoverTable && (s.Lists == nil || s.Lists(name.String()))
}

// Selects reports whether the targets get a table.
func (s *Set) Selects(name tablestream.Name) bool { return s.Replicates(name) && s.Allows(name) }

// WhyLeftOut returns why the targets do not get a table.
func (s *Set) WhyLeftOut(name tablestream.Name) string {
	if s.Replicates(name) {
		return "the settings of the source leave it out"
	}
	return "no rule matches it"
}

// SpellsOut reports whether the rule for a table has its name, and no pattern.
func (s *Set) SpellsOut(name tablestream.Name) bool {
	r := s.ruleFor(name)
	return r != noRule && !hasWildcard(r.Match)
}

// HasPatterns reports whether a rule may match tables that it does not name.
func (s *Set) HasPatterns() bool {
	return slices.ContainsFunc(s.rules, func(r *rule) bool { return hasWildcard(r.Match) })
}

// Merges reports whether a table is a shard, even while it is the only one.
func (s *Set) Merges(name tablestream.Name) bool {
	return s.Server != "" || s.ruleFor(name).merges()
}

// Target returns the name of the replicated table that the rows of a table go into.
func (s *Set) Target(name tablestream.Name) tablestream.Name {
	to := s.ruleFor(name).To
	if namespace, table, isQualified := strings.Cut(to, "."); isQualified {
		return tablestream.Name{Namespace: namespace, Table: table}
	}
	return tablestream.Name{Namespace: cmp.Or(s.Namespace, name.Namespace), Table: cmp.Or(to, name.Table)}
}
