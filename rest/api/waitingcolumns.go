package api

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// WaitingColumn is a column that may have hidden values. No target gets its values until a rule names it, or a user approves it.
type WaitingColumn struct {
	Name   string `json:"name"`   // in the source
	Reason string `json:"reason"` // a clause such as "it is new, and may have got hidden values"
}

// DescribeWaitingColumns returns a sentence for each of the first waiting columns of a pipeline, and one that counts all others. It
// needs the status with its Tables.
func (s PipelineStatus) DescribeWaitingColumns() (sentences []string) {
	const maxColumns = 10
	more := 0
	for _, t := range s.Tables {
		if len(t.Targets) == 0 {
			continue
		}

		named := t.WaitingColumns[:min(len(t.WaitingColumns), maxColumns-len(sentences))]
		for _, c := range named {
			sentences = append(sentences, c.describe(s.Name, t.Name))
		}
		more += len(t.WaitingColumns) - len(named) + t.MoreWaitingColumns
	}

	if more > 0 {
		sentences = append(sentences, fmt.Sprintf("%d more columns wait; see penstock plan", more))
	}
	return sentences
}

// DescribeWaitingColumns returns a sentence for each listed waiting column of a table, and one that counts the others. A table that
// no target takes has none.
func (t PipelineTable) DescribeWaitingColumns(pipeline string) (sentences []string) {
	if len(t.Targets) == 0 {
		return nil
	}

	for _, c := range t.WaitingColumns {
		sentences = append(sentences, c.describe(pipeline, t.Name))
	}
	if t.MoreWaitingColumns > 0 {
		sentences = append(sentences, fmt.Sprintf("%d more columns of table %s wait", t.MoreWaitingColumns, t.Name))
	}
	return sentences
}

// describe returns a sentence that says why the column waits, with both ways on.
func (c WaitingColumn) describe(pipeline, table string) string {
	names := shellWord(table) + " " + shellWord(c.Name)
	if strings.HasPrefix(table, "-") || strings.HasPrefix(c.Name, "-") { // the name would be taken for a flag
		names = "-- " + names
	}
	return fmt.Sprintf("column %s of table %s waits, since %s. Name it in allow, mask or exclude of the table's rule, or run "+
		"penstock pipeline approve %s %s", c.Name, table, c.Reason, pipeline, names)
}

var plainWord = regexp.MustCompile(`^\w[\w.@-]*$`)

// shellWord returns a text as one word of a command that a message advises.
func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// ApproveColumns lets the targets get the waiting columns that a request names. Their tables are resynced.
func (c *Client) ApproveColumns(ctx context.Context, name string, request PipelineRequest) (PipelineResult, error) {
	return call[PipelineResult](ctx, c, http.MethodPost, pipelinePath(name)+"/approve", request)
}
