package polling

import (
	"errors"
	"fmt"
	"maps"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// maxFailures is how often in a row a table may be altered, or lose its connection, before it shows as failed.
const maxFailures = 8

// mayPass counts an error of one table, and reports whether the table should simply be tried again.
func (s *System) mayPass(p *polledTable, err error) bool {
	if misfit, ok := errors.AsType[*MisfitError](err); ok {
		return p.widen(misfit.Columns)
	}
	if errors.Is(err, sourcedb.ErrBusy) || errors.Is(err, tableread.ErrYielded) {
		return true
	}
	p.failures++
	return s.classify(err) != sourcedb.Fatal && p.failures <= maxFailures
}

func (s *System) classify(err error) sourcedb.Failure {
	if errors.Is(err, tablescan.ErrChanged) {
		return sourcedb.Outdated
	}
	return s.Classify(err)
}

// widen makes the next description give some columns wider types. It reports false if that has not helped before.
func (p *polledTable) widen(columns []string) bool {
	misfits := map[string]int{} // a read of verify may have the present map
	maps.Copy(misfits, p.Misfits)
	for _, column := range columns {
		if misfits[column]++; misfits[column] > maxFailures {
			return false
		}
	}
	p.Misfits, p.opened = misfits, nil
	return len(columns) > 0
}

// statementOf returns what a user can run about an error, or "".
func statementOf(err error) string {
	if failed, ok := errors.AsType[*sourcedb.RangeError](err); ok {
		return failed.Statement
	}
	return ""
}

func withRemedy(err error) error {
	if statement := statementOf(err); statement != "" {
		return fmt.Errorf("%w. Run %s", err, statement)
	}
	return err
}

// finalError hides the cause of an error from the driver, which would otherwise retry it.
type finalError struct{ error }

// storeError is an error of the store. A round that meets one ends the task.
type storeError struct{ cause error }

func (e storeError) Error() string { return "storing the hashes of rows: " + e.cause.Error() }

func ofStore(err error) error {
	if err == nil {
		return nil
	}
	return storeError{err}
}
