package pipelineclient

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

const (
	excludedTablesKey = "table.exclude.list"
	defaultQueryName  = "query"
)

// PatternList is the value of a flag that takes patterns with commas between them, and may be repeated. It is empty unless the
// flag was given.
type PatternList string

func (l *PatternList) String() string { return strings.Join(l.patterns(), ",") }
func (l *PatternList) Type() string   { return "patterns" }

func (l *PatternList) Set(text string) error {
	*l += PatternList(text + ",")
	return nil
}

func (l PatternList) patterns() (all []string) {
	for pattern := range strings.SplitSeq(string(l), ",") {
		if pattern = strings.TrimSpace(pattern); pattern != "" && !slices.Contains(all, pattern) {
			all = append(all, pattern)
		}
	}
	return all
}

// requiredText is the value of a flag that must not be empty, as it would be in a script with an unset variable.
type requiredText string

func (t *requiredText) String() string { return string(*t) }
func (t *requiredText) Type() string   { return "string" }

func (t *requiredText) Set(text string) error {
	if strings.TrimSpace(text) == "" || *t != "" {
		return errors.New("give it once, with a value")
	}
	*t = requiredText(text)
	return nil
}

// queryText is the value of --query. No statement begins with @, so that names a file which has the query.
type queryText string

func (t *queryText) String() string { return string(*t) }
func (t *queryText) Type() string   { return "string" }

func (t *queryText) Set(text string) error {
	if path, isFile := strings.CutPrefix(text, "@"); isFile {
		content, err := textfile.ReadFile(path)
		if err != nil {
			return err
		}
		if text = strings.TrimSpace(string(content)); text == "" {
			return errors.New("the file is empty")
		}
	}
	return (*requiredText)(t).Set(text)
}

// Selection has the flags that choose tables and columns.
type Selection struct {
	Tables, Excluded PatternList
	columns          PatternList
	query            queryText
	name             requiredText
}

// AddTo adds the flags to a command.
func (f *Selection) AddTo(command *cobra.Command) {
	flags := command.Flags()
	flags.VarP(&f.Tables, "tables", "t", "only these tables, as in 'orders,customer*,sales.*'")
	flags.Var(&f.Excluded, "exclude-tables", "leave out these tables")
	flags.Var(&f.query, "query", "take the result of this `SELECT`, or of that in @FILE, as a table; with sync it needs --changes poll")
	flags.Var(&f.name, "as", "`name` that the query or the only table gets in the targets")
}

// AddTableTo adds --table, which is like --tables, except that it names the table of a single file. The help leaves it out,
// since it has --tables and --as.
func (f *Selection) AddTableTo(command *cobra.Command) {
	command.Flags().Var(&f.Tables, "table", "")
	command.Flags().Lookup("table").Hidden = true
}

// AddColumnsTo adds --columns to a command. penstock plan has another flag of that name.
func (f *Selection) AddColumnsTo(command *cobra.Command) {
	command.Flags().Var(&f.columns, "columns", "only the columns with these `names`, as in 'id,total'; they must include the key")
}

// AddColumns has the effect of --columns with some names.
func (f *Selection) AddColumns(names string) error { return f.columns.Set(names) }

// applyTo returns a pipeline from URLs with the keys that the flags stand for.
func (f Selection) applyTo(p api.Pipeline) (api.Pipeline, error) {
	for _, pattern := range f.Tables.patterns() {
		p.Tables = append(p.Tables, api.TableRule{Match: pattern})
	}
	if f.Tables != "" && len(p.Tables) == 0 {
		return p, exit.UsageErrorf("--tables is empty: name some tables, or '*' for all")
	}
	if f.Excluded != "" {
		p.Source.Config = WithSetting(p.Source.Config, excludedTablesKey, asExpressions(f.Excluded.patterns()))
	}

	switch name := string(f.name); {
	case f.query != "" && nameFrom(name, "") != name:
		return p, exit.UsageErrorf("--as: the name of a query has only letters, digits, _ and -")
	case f.query != "":
		p.Queries = map[string]api.Query{cmp.Or(name, defaultQueryName): {SQL: string(f.query)}}
	case name == "":
	case len(p.Tables) == 1 && !strings.ContainsAny(p.Tables[0].Match, "*?"):
		p.Tables[0].To = name
	default:
		return p, exit.UsageErrorf("--as renames one table: name that with --tables, without a pattern")
	}

	if f.columns != "" && len(f.columns.patterns()) == 0 {
		return p, exit.UsageErrorf("--columns is empty: name some columns, or leave it out for all")
	}
	if f.columns != "" && f.query != "" {
		return p, exit.UsageErrorf("--columns can't be used with --query: name the columns in the SELECT")
	}
	return f.withColumns(p), nil
}

// withColumns returns a pipeline in which each table has only the columns of the flag, if that was given.
func (f Selection) withColumns(p api.Pipeline) api.Pipeline {
	if f.columns == "" {
		return p
	}

	p.Tables = slices.Clone(p.Tables)
	if len(p.Tables) == 0 {
		for _, name := range slices.Sorted(maps.Keys(p.Queries)) {
			p.Tables = append(p.Tables, api.TableRule{Match: name})
		}
	}
	if len(p.Tables) == 0 {
		p.Tables = []api.TableRule{{Match: "*"}}
	}
	for i := range p.Tables {
		p.Tables[i].Columns = f.columns.patterns()
	}
	return p
}

// asExpressions returns the regular expressions over NAMESPACE.TABLE that match like [tablestream.Matches].
func asExpressions(patterns []string) string {
	wildcards := strings.NewReplacer(`\\`, `\\`, `\*`, ".*", `\?`, ".")
	for i, pattern := range patterns {
		namespace := `[^.]*\.`
		if strings.Contains(pattern, ".") {
			namespace = "(" + namespace + ")?"
		}
		patterns[i] = "(?-i)" + namespace + wildcards.Replace(regexp.QuoteMeta(pattern))
	}
	return strings.Join(patterns, ",")
}

// CheckQuery returns an error if a pipeline can't run the flag's query.
func (f Selection) CheckQuery(p api.Pipeline) error {
	if err := features.ResolveFile(p).Require(features.Queries); f.query != "" && err != nil {
		return exit.UsageErrorf("%v", err)
	}
	return nil
}

// CheckPatterns returns an error for each pattern that matches no table in a plan, with the nearest table.
func (f Selection) CheckPatterns(plan api.PipelinePlan) error {
	var taken, all []string
	for _, t := range plan.Tables {
		if taken = append(taken, t.Sources...); len(t.Sources) == 0 {
			taken = append(taken, t.Name)
		}
	}
	for _, t := range plan.LeftOut {
		all = append(all, t.Name)
	}
	if all = append(all, taken...); len(all) == 0 { // the plan says why
		return nil
	}

	var problems []error
	check := func(flag string, list PatternList) {
		for _, pattern := range list.patterns() {
			if !slices.ContainsFunc(all, matcherOf(pattern)) {
				problems = append(problems, fmt.Errorf("%s: %q matches no table that the user can see. The nearest is %s",
					flag, pattern, nearestTable(pattern, all)))
			}
		}
	}
	if check("--tables", f.Tables); len(problems) > 0 && len(slices.Compact(slices.Clone(all))) == 1 {
		problems = append(problems, errors.New("--tables chooses among the source's tables. To name the table in the target, use --as"))
	}
	check("--exclude-tables", f.Excluded)

	for _, pattern := range f.Excluded.patterns() {
		if slices.ContainsFunc(taken, matcherOf(pattern)) {
			return fmt.Errorf("--exclude-tables: the source's plugin would not leave out %q. Upgrade it, or use --tables", pattern)
		}
	}
	for _, pattern := range f.Tables.patterns() {
		if len(problems) == 0 && f.Excluded != "" && !slices.ContainsFunc(taken, matcherOf(pattern)) {
			return fmt.Errorf("--tables: all tables that %q matches are left out. Check --exclude-tables", pattern)
		}
	}
	return errors.Join(problems...)
}

func matcherOf(pattern string) func(name string) bool {
	return func(name string) bool {
		namespace, table, _ := strings.Cut(name, ".")
		return tablestream.Matches(pattern, tablestream.Name{Namespace: namespace, Table: table})
	}
}

func nearestTable(pattern string, tables []string) string {
	bySpelling := map[string]string{}
	for _, name := range tables {
		_, own, _ := strings.Cut(strings.ToLower(name), ".")
		bySpelling[own], bySpelling[strings.ToLower(name)] = name, name
	}
	nearest, _ := connectapi.Nearest(strings.ToLower(pattern), slices.Sorted(maps.Keys(bySpelling)))
	return cmp.Or(bySpelling[nearest], tables[0])
}

// checkNothingIsLost returns an error if URLs and flags would remove a part of a stored pipeline, such as a mask.
func checkNothingIsLost(stored api.Pipeline) error {
	if fitsFlags(stored) {
		return nil
	}
	return fmt.Errorf("the pipeline %s in the data directory has rules for its tables or other settings, which URLs alone "+
		"would remove: run penstock sync -f with its file", stored.Name)
}

// fitsFlags reports whether flags can say all that a stored pipeline says, so that URLs lose nothing of it.
func fitsFlags(p api.Pipeline) bool {
	plain := api.Pipeline{Name: p.Name, Targets: map[string]api.PipelineTarget{}, Queries: map[string]api.Query{}}
	plain.Source = api.PipelineSource{URL: p.Source.URL, Changes: p.Source.Changes, Every: p.Source.Every}
	if excluded, isSet := p.Source.Config[excludedTablesKey]; isSet {
		plain.Source.Config = map[string]string{excludedTablesKey: excluded}
	}

	for _, rule := range p.Tables {
		plain.Tables = append(plain.Tables, api.TableRule{Match: rule.Match, To: rule.To, Columns: storedColumns(p)})
	}
	for name, query := range p.Queries {
		plain.Queries[name] = api.Query{SQL: query.SQL}
	}
	for name, t := range p.Targets {
		plain.Targets[name] = api.PipelineTarget{
			URL: t.URL, Adopt: t.Adopt, Schema: t.Schema, Consistency: t.Consistency, Types: t.Types,
			AllowsReplaced: t.AllowsReplaced,
		}
	}
	return len(p.Queries) <= 1 && pipelinefile.Equal(plain, p)
}

// storedColumns returns the list of columns that all rules have in a pipeline that fits flags.
func storedColumns(p api.Pipeline) []string {
	if len(p.Tables) == 0 {
		return nil
	}
	return p.Tables[0].Columns
}

// withStored returns a pipeline from URLs with the stored value for each flag that was left out.
func (f Selection) withStored(p, stored api.Pipeline) api.Pipeline {
	p.Tables = slices.Clone(p.Tables)
	for i, rule := range p.Tables {
		isSame := func(r api.TableRule) bool {
			return strings.TrimPrefix(r.Match, "public.") == strings.TrimPrefix(rule.Match, "public.")
		}
		if at := slices.IndexFunc(stored.Tables, isSame); at >= 0 {
			p.Tables[i].To = cmp.Or(rule.To, stored.Tables[at].To)
		}
		p.Tables[i].Columns = storedColumns(stored)
	}
	if hasOnlyColumns := f.Tables == "" && f.name == ""; len(p.Tables) == 0 || hasOnlyColumns {
		p.Tables = stored.Tables
	}

	for name := range stored.Queries {
		if query, exists := p.Queries[defaultQueryName]; exists && f.name == "" {
			p.Queries = map[string]api.Query{name: query}
		}
	}
	if len(p.Queries) == 0 {
		p.Queries = stored.Queries
	}

	if _, isGiven := p.Source.Config[excludedTablesKey]; !isGiven && stored.Source.Config[excludedTablesKey] != "" {
		p.Source.Config = WithSetting(p.Source.Config, excludedTablesKey, stored.Source.Config[excludedTablesKey])
	}
	return f.withColumns(p)
}

// HasSameTables reports whether two pipelines choose their tables in the same way.
func HasSameTables(a, b api.Pipeline) bool {
	return a.Source.Config[excludedTablesKey] == b.Source.Config[excludedTablesKey] &&
		pipelinefile.Equal(api.Pipeline{Tables: a.Tables}, api.Pipeline{Tables: b.Tables})
}

// WithSetting returns a copy of a configuration with one setting changed.
func WithSetting(config map[string]string, key, value string) map[string]string {
	changed := map[string]string{}
	maps.Copy(changed, config)
	changed[key] = value
	return changed
}
