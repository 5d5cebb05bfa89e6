package embedding

import (
	"cmp"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// These are the codes of the conditions about vectors.
const (
	CodeModelWaiting = "model-waiting" // the changes of a table wait for a model
	CodeModelFailed  = "model-failed"  // they have waited for a minute, and the requests fail

	CodeTextShortened   = "vector-text-shortened"
	CodeTextRefused     = "vector-text-refused"
	CodeTextFailed      = "vector-text-failed"
	CodeTextUnavailable = "vector-text-unavailable"
)

var textMessages = map[string]string{
	CodeTextShortened: "some texts were longer than max_characters or than the model allows, so their vectors stand for " +
		"their beginnings",
	CodeTextRefused: "the model has refused some texts, even after they were shortened, so their vectors are null. A resync " +
		"tries them again",
	CodeTextFailed: "the expression of its text has failed on some rows, whose vectors are null. It may have added a number " +
		"to a text, which needs string(row.NAME)",
	CodeTextUnavailable: "the source could not fetch the unchanged values of some updated rows, whose vectors became null. That " +
		"is harmless if those rows were changed again or deleted. Otherwise verify with --repair restores the vectors",
}

// tally counts the texts that users should know about.
type tally map[tallyKey]int64

type tallyKey struct {
	code    string
	subject connectapi.Subject
}

func (t tally) add(d *tablestream.Definition, rows []*row) {
	for _, r := range rows {
		for i, text := range r.texts {
			if code := codeOf(text.State, r.results[i].State); code != "" {
				t[tallyKey{code, connectapi.Subject{Table: d.Name.String(), Column: d.Columns[d.VectorColumn(i)].Name}}]++
			}
		}
	}
}

func codeOf(text tablestream.TextState, result State) string {
	switch {
	case text == tablestream.TextFailed:
		return CodeTextFailed
	case text == tablestream.TextUnavailable:
		return CodeTextUnavailable
	case result == Refused:
		return CodeTextRefused
	case text == tablestream.TextShortened || result == Shortened:
		return CodeTextShortened
	}
	return ""
}

func (t tally) conditions() (conditions []connectapi.Condition) {
	for key, count := range t {
		c := connectapi.Condition{Code: key.code, Subject: key.subject, Severity: connectapi.SeverityWarning, Count: count}
		c.Message = fmt.Sprintf("table %s, vector %s: %s", key.subject.Table, key.subject.Column, textMessages[key.code])
		if key.code == CodeTextUnavailable {
			c.Severity = connectapi.SeverityInfo
		}
		conditions = append(conditions, c)
	}
	slices.SortFunc(conditions, byMessage)
	return conditions
}

func byMessage(a, b connectapi.Condition) int { return cmp.Compare(a.Message, b.Message) }
