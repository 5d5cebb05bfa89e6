package source

import (
	"fmt"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Omissions are those that a source has last reported, with the subjects of their conditions.
type Omissions struct {
	rules  *rules.Set
	status *connectapi.Status

	all   []sourcedb.Omission
	shown []connectapi.Subject
}

// Show replaces the list of what the source does not send. The status and the reports of verify name each entry.
func (om *Omissions) Show(all []sourcedb.Omission) {
	if slices.Equal(all, om.all) {
		return
	}

	var shown []connectapi.Subject
	for _, c := range describeOmissions(all) {
		om.status.Set(c)
		shown = append(shown, c.Subject)
	}
	for _, subject := range om.shown {
		if !slices.Contains(shown, subject) {
			om.status.Clear(streamformat.CodeNotReplicated, subject)
		}
	}
	om.all, om.shown = all, shown
}

// describeOmissions returns conditions that name all omissions. A task has few conditions, so each names as many as fit
// into its message. Its subject is the first of those.
func describeOmissions(all []sourcedb.Omission) (conditions []connectapi.Condition) {
	const maxNameBytes = connectapi.MaxConditionBytes * 3 / 4
	byReason := map[string][]sourcedb.Omission{}
	for _, o := range all {
		byReason[o.Reason] = append(byReason[o.Reason], o)
	}

	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		for rest := byReason[reason]; len(rest) > 0; {
			first, names, verb := rest[0], rest[0].String(), "is"
			for rest = rest[1:]; len(rest) > 0 && len(names)+len(rest[0].String()) < maxNameBytes; rest = rest[1:] {
				names, verb = names+", "+rest[0].String(), "are"
			}

			conditions = append(conditions, connectapi.Condition{
				Code:     streamformat.CodeNotReplicated,
				Subject:  connectapi.Subject{Table: first.Table.TableName().String(), Column: first.Column},
				Severity: connectapi.SeverityInfo,
				Message:  fmt.Sprintf("%s %s not replicated, because %s", names, verb, reason),
			})
		}
	}
	return conditions
}

// uncomparedColumns returns the columns of a stream's tables whose values its replicas do not have.
func (om *Omissions) uncomparedColumns(s *tableStream) (exceptions []tablescan.Exception) {
	add := func(column, reason string) {
		e := tablescan.Exception{Kind: tablescan.LeftOut, Column: column, Reason: "it is not compared, because " + reason}
		if !slices.Contains(exceptions, e) {
			exceptions = append(exceptions, e)
		}
	}

	for _, t := range s.members {
		for i, column := range t.Columns {
			if om.rules.WhyWaits(&t.Table, i) != "" {
				add(column.Name, "it waits for an approval")
			} else if om.rules.Withholds(&t.Table, i) {
				add(column.Name, "a rule excludes it or sets it to null")
			}
		}
		for _, o := range om.all {
			if o.Table.TableName() == t.Name && o.Column != "" {
				add(o.Column, o.Reason)
			}
		}
	}
	return exceptions
}
