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

// DescribeWaitingColumns returns a sentence for each waiting column of a table, with both ways on. A table that no target takes has
// none.
func (t PipelineTable) DescribeWaitingColumns(pipeline string) (sentences []string) {
	if len(t.Targets) == 0 {
		return nil
	}

	for _, c := range t.WaitingColumns {
		sentences = append(sentences, fmt.Sprintf("column %s of table %s waits, since %s. Name it in allow, mask or exclude of the "+
			"table's rule, or run penstock pipeline approve %s %s %s",
			c.Name, t.Name, c.Reason, pipeline, shellWord(t.Name), shellWord(c.Name)))
	}
	return sentences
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
