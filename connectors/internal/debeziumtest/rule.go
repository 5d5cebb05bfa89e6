package debeziumtest

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Difference is a place where a record of Debezium and one of ours differ.
type Difference struct {
	Path         string // such as value/after/int_3
	Theirs, Ours any

	TheirRecord, OurRecord Record
	Config                 map[string]string
}

// TheirText returns Debezium's value as text.
func (d Difference) TheirText() string {
	return fmt.Sprint(d.Theirs)
}

// OurText returns our value as text.
func (d Difference) OurText() string {
	return fmt.Sprint(d.Ours)
}

// OurSibling returns a part of our record that stands beside the one that differs.
func (d Difference) OurSibling(name string) any {
	return d.OurRecord.At(d.Path[:strings.LastIndex(d.Path, "/")+1] + name)
}

func (d Difference) isAllowedBy(rules []Rule) bool {
	path := shortenPath(d.Path)
	return slices.ContainsFunc(rules, func(r Rule) bool { return r.path.MatchString(path) && r.applies(d) })
}

var pathPrefixes = map[string]*regexp.Regexp{
	"row":    regexp.MustCompile(`^(value/before|value/after|key|headers/[^/]*key/value)/`),
	"field":  regexp.MustCompile(`^(valueSchema/fields/(before|after)|keySchema|headers/[^/]*key/schema)/fields/`),
	"column": regexp.MustCompile(`^value/tableChanges/0/table/columns/`),
}

var columnNumber = regexp.MustCompile(`_(u005f)?\d[^/]*`)

// shortenPath returns a path as rules name it. For a column such as int_3, that is row/int for its values, field/int
// for their schema, and column/int for its description in a schema change.
func shortenPath(path string) string {
	for name, prefix := range pathPrefixes {
		path = prefix.ReplaceAllString(path, name+"/")
	}
	path = strings.Replace(path, "parameters/__debezium.source.column.", "source.", 1)
	return columnNumber.ReplaceAllString(path, "")
}

// Rule allows one kind of difference.
type Rule struct {
	name    string
	path    *regexp.Regexp
	applies func(Difference) bool
}

// Allow returns a rule. name is that of its entry in the connector's DIFFERENCES.md. path is a regular expression, in
// which row/int stands for the values of columns such as int_3, and field/int for their schemas.
func Allow(name, path string, applies func(Difference) bool) Rule {
	return Rule{name, regexp.MustCompile("^(" + path + ")$"), applies}
}

// Pairs returns a condition that holds for certain values. Each pair is Debezium's value, a slash, and ours.
func Pairs(allowed ...string) func(Difference) bool {
	return func(d Difference) bool { return slices.Contains(allowed, d.TheirText()+"/"+d.OurText()) }
}

// HaveSameLength reports whether both values are equally long as text.
func HaveSameLength(d Difference) bool {
	return len(d.TheirText()) == len(d.OurText())
}

// WantExplained fails the test unless a document has an entry for each rule.
func WantExplained(t *testing.T, rules []Rule, path string) {
	document, err := os.ReadFile(path)
	must(t, err)

	for _, r := range rules {
		if !strings.Contains(string(document), "**"+r.name+".**") {
			t.Errorf("%s has no entry %q", path, r.name)
		}
	}
}
