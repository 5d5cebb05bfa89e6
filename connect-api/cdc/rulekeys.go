package cdc

import (
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc/internal/uniqueness"
)

// A database does not keep a key unique that only a rule names. Each target would treat a repeated key in its own way: one
// keeps both rows, another only the last, and a third fails. So a load checks such a key, and pauses the table before it ends.

// repeatedKeyError ends the load of a table whose rule names a key that is not unique.
type repeatedKeyError struct {
	table   string
	columns []string
}

func (e *repeatedKeyError) Error() string {
	return fmt.Sprintf("the key (%s) that a rule gives table %s is not unique. Correct the rule, or remove the repeated rows "+
		"and resume the table", strings.Join(e.columns, ", "), e.table)
}

// beginKeyCheck is called when the rows of another job come.
func (w *loadWriter) beginKeyCheck() {
	const hashesInMemory = 1 << 18
	w.keys.Close()
	if w.keys = nil; w.stream.document == nil && len(w.table.Key) == 0 && w.table.projection.HasKey() {
		w.keys = uniqueness.New(hashesInMemory)
	}
}

// checkKey is called for each row that is sent.
func (w *loadWriter) checkKey(row *Row) (err error) {
	if w.keys == nil {
		return nil
	}
	if w.key, err = w.table.projection.AppendKey(w.key[:0], row.forRules()); err != nil {
		return err
	}
	return w.explainKeyCheck(w.keys.Add(w.key))
}

// finishKeyCheck is called after the last row of a job.
func (w *loadWriter) finishKeyCheck() error {
	if w.keys == nil {
		return nil
	}
	return w.explainKeyCheck(w.keys.Finish())
}

func (w *loadWriter) explainKeyCheck(err error) error {
	if !errors.Is(err, uniqueness.ErrRepeated) {
		return err
	}

	repeated := &repeatedKeyError{table: w.table.Name.String()}
	for _, i := range w.stream.definition.Key {
		repeated.columns = append(repeated.columns, w.stream.definition.Columns[i].Name)
	}
	return repeated
}

// pauseForRepeatedKey stops a stream until a user resumes it, or the task starts again.
func (r *Replicator) pauseForRepeatedKey(s *tableStream, cause *repeatedKeyError) {
	s.failure = failure{obstacle: obstacle{state: connectapi.TablePaused, cause: cause.Error()}}
	r.touchStream(s)
	r.settle()
}
