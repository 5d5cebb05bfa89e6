package nulls

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/limits/shorten"
)

const (
	// Setting is the setting of transforms and converters that keeps nulls if it is false.
	Setting = "replace.null.with.default"

	// Code is the code of the conditions.
	Code = "null-replaced"

	// MaxColumns is how many columns a watch reports. One setting fixes the others too.
	MaxColumns = 8

	maxNameBytes = 200
)

// Watch collects the columns in which one transform or converter has replaced a null. The zero value is ready. Only
// Conditions is safe for concurrent use.
type Watch struct {
	current []string // the columns of the current record

	mu    sync.Mutex // the goroutine that changes found reads it without this
	found []connectapi.Subject
}

// Note adds a column of the current record. The name is empty for a whole key or value. A nil watch does nothing.
func (w *Watch) Note(f connectapi.Field) {
	if w == nil || len(w.found) == MaxColumns || len(w.current) == MaxColumns || isSnapshotFlag(f) {
		return
	}
	if column := shorten.Cut(f.Name, maxNameBytes); !slices.Contains(w.current, column) {
		w.current = append(w.current, column)
	}
}

// isSnapshotFlag reports whether a field is source.snapshot of a change event, in which null is meant as its default.
func isSnapshotFlag(f connectapi.Field) bool {
	return f.Name == "snapshot" && f.Schema.Name() == "io.debezium.data.Enum" && string(f.Schema.EncodedDefault()) == "false"
}

// EndRecord assigns the columns of the current record to its topic.
func (w *Watch) EndRecord(topic string) {
	if len(w.current) > 0 {
		w.keep(topic)
	}
}

func (w *Watch) keep(topic string) {
	for _, column := range w.current {
		if len(w.found) < MaxColumns && !slices.Contains(w.found, connectapi.Subject{Topic: topic, Column: column}) {
			w.mu.Lock()
			w.found = append(w.found, connectapi.Subject{Topic: strings.Clone(topic), Column: strings.Clone(column)})
			w.mu.Unlock()
		}
	}

	clear(w.current)
	w.current = w.current[:0]
}

// Conditions returns a condition for each column. owner is what comes before the settings of the transform or converter,
// such as transforms.drop. The remedy of each condition has a map of its own.
func (w *Watch) Conditions(owner string) (conditions []connectapi.Condition) {
	w.mu.Lock()
	defer w.mu.Unlock()

	setting := owner + "." + Setting
	for _, subject := range w.found {
		subject.Setting = setting
		place := "topic " + subject.Topic
		if subject.Column != "" {
			place = "column " + subject.Column + " of " + place
		}

		conditions = append(conditions, connectapi.Condition{
			Code:     Code,
			Subject:  subject,
			Severity: connectapi.SeverityDataLoss,
			Message: fmt.Sprintf("%s has replaced NULL by the default in %s. To keep NULL, set %s=false, and write "+
				"the affected rows again", owner, place, setting),
			Remedy: connectapi.Remedy{Action: connectapi.ActionConfigure, Settings: map[string]string{setting: "false"}},
		})
	}
	return conditions
}
