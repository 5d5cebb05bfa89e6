package table

import (
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// UnfitValuesKey is the setting of all sinks that says what becomes of a value which the target can't hold. With warn, the value
// is replaced, and a condition says so. Otherwise its record fails.
const UnfitValuesKey = "event.converting.failure.handling.mode"

// replacesValues reports whether the user has asked for values to be replaced. The host knows the settings of all sinks, so that
// no sink has to pass this one on.
func replacesValues(host connectapi.SinkContext) bool {
	settings, hasSettings := host.(interface{ Setting(key string) string })
	return hasSettings && strings.EqualFold(strings.TrimSpace(settings.Setting(UnfitValuesKey)), "warn")
}

// CheckReplacement returns nil if the task may store another value in the place of one that its target can't hold. Otherwise it
// returns the error that fails the record. The problem says which values that concerns and, if it is possible, how to keep them.
// Writers only call it for replacements that they make themselves; see [UnfitError] for the others.
func (t *Task) CheckReplacement(problem string) error {
	if t.replacesValues {
		return nil
	}
	return Reject(fmt.Errorf("%s. To have such values replaced, set %s=warn", problem, UnfitValuesKey))
}

// CheckUnfit is like [Task.CheckReplacement] for the values of a change that an error is about. It leaves the change as it is, and
// returns nil if no replacement would help. It is for a writer that fails records by itself, and so does not return that error.
func (t *Task) CheckUnfit(c *Change, e *UnfitError) error {
	if t.replacesValues {
		return nil
	}

	copied := *c
	found := t.replacer.fit(&copied, e)
	if found == nil {
		return nil
	}

	first := found[0]
	problem := fmt.Sprintf("column %s of %s holds no %s, and would have %s in their place", first.path, e.Table, first.text, first.put)
	if e.Advice != "" {
		problem += ". " + e.Advice
	}
	return t.CheckReplacement(problem)
}
