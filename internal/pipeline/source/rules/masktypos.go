package rules

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// A database refuses rules that do not fit its tables before it sends a row. The tables and columns of topics appear one
// after another, and those of files are only known once they are read. So a rule may just be waiting for its table. These
// sources instead pause each table that shows what such a rule was probably meant to hide.

// ErrMayLeak ends each error about such a table.
var ErrMayLeak = errors.New("Correct the rules, or if nothing has to be hidden, give the table a rule with its own name")

// CheckUnusedRules returns an error if a rule applies to none of some tables, and would hide something of one of them.
func (s *Set) CheckUnusedRules(t *Table, all []*Table) error {
	own := s.ruleFor(t.Name)
	for i, r := range s.rules {
		isShadowed := tablestream.Matches(r.Match, t.Name)
		isException := !hasWildcard(own.Match) && (!isShadowed || hasWildcard(r.Match))
		if isException {
			continue
		}
		shows := s.describeShown(r, t)
		if shows == "" || s.isUsed(r, all) {
			continue
		}

		why := "matches no table"
		if isShadowed {
			why = fmt.Sprintf("comes after the rule that takes the table (match: %q)", own.Match)
		} else if len(r.matchesAmong(all)) > 0 {
			// The rule matches other tables of the source, so it was probably not meant for this one.
			continue
		}
		return fmt.Errorf("table %s has %s, but rule %d (match: %q), which would hide that, %s. %w",
			t.Name, shows, i+1, r.Match, why, ErrMayLeak)
	}
	return nil
}

// describeShown returns what a table shows and a rule would hide, or "".
func (s *Set) describeShown(r *rule, t *Table) string {
	for _, name := range r.hiddenNames() {
		if i := t.Find(name); i >= 0 && s.hidingByRules(t, i) == shown {
			return "the column " + name
		}
	}

	if column := s.findShownBeyondList(r, t); column != "" {
		return "the column " + column
	}

	isMissing := func(name string) bool { return t.Find(name) < 0 }
	if r.where != nil && s.ruleFor(t.Name).hasOnlyPattern() && !slices.ContainsFunc(r.where.required, isMissing) {
		return "rows that a filter may be meant for"
	}
	return ""
}

// CheckSpelling returns an error if a table shows a column that its rule hides in another spelling, such as E-Mail for
// email. If none of some tables has the hidden column, a similar name is enough. A rule without a pattern then pauses the
// table anyway, and so does a column that the table has lost.
func (s *Set) CheckSpelling(t *Table, all []*Table) error {
	for _, r := range s.withCommon(s.ruleFor(t.Name)) {
		if err := s.checkSpellingOf(r, t, all); err != nil {
			return err
		}
	}
	return nil
}

func (s *Set) checkSpellingOf(r *rule, t *Table, all []*Table) error {
	for _, name := range r.hiddenNames() {
		for i, c := range t.Columns {
			if lettersOf(c.Name) == lettersOf(name) && !s.Hides(t, i) && !containsFold(s.ruleFor(t.Name).Allow, c.Name) {
				return fmt.Errorf("table %s has the column %s, and its rule (match: %q) hides only %s. Add that spelling to the rule",
					t.Name, c.Name, r.Match, name)
			}
		}
		if !hasWildcard(r.Match) || containsFold(t.Lost, name) || t.Find(name) >= 0 {
			continue
		}

		// The search among all tables comes last, since this runs for each of them.
		for i, c := range t.Columns {
			if isSimilar(name, c.Name) && !s.Hides(t, i) && !r.mayFind(name, all) {
				return fmt.Errorf("table %s has the column %s, but its rule (match: %q) hides %s, which no table has. %w",
					t.Name, c.Name, r.Match, name, ErrMayLeak)
			}
		}
	}
	return nil
}

// isSimilar reports whether a name may be a misspelling of a column, or a list with it that lacks its brackets.
func isSimilar(name, column string) bool {
	listed := strings.Split(strings.ToLower(strings.ReplaceAll(name, ", ", ",")), ",")
	nearest, edits := connectapi.Nearest(strings.ToLower(column), listed)
	return edits <= min(len(nearest)/2, 2)
}

var separators = strings.NewReplacer(" ", "", "-", "", "_", "", ".", "")

// lettersOf returns a name in lower case, without the separators between its words. A first _ stays, since it marks
// columns such as _id and _key.
func lettersOf(name string) string {
	rest := strings.TrimPrefix(name, "_")
	return name[:len(name)-len(rest)] + strings.ToLower(separators.Replace(rest))
}
