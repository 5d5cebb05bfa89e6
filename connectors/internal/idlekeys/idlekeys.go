// Package idlekeys warns of configuration keys that have no effect because of other keys.
//
// A connector lists its conditions in a table. A test of each connector names all other keys, and checks with package
// idlekeystest that none is forgotten. So whoever adds a key has to decide whether it is always in effect.
package idlekeys

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/settingname"
)

// Condition is a group of keys, with the condition under which they have no effect.
type Condition struct {
	IsIdle bool
	Reason string // follows "has no effect"
	Keys   []string
}

// When returns a condition.
func When(isIdle bool, reason string, keys ...string) Condition {
	return Condition{isIdle, reason, keys}
}

// The keys of replicas have the same condition in all connectors, so none lists them.
const (
	replicaPrefix = "replica."
	replicaSwitch = replicaPrefix + "enabled"
)

// Warnings returns a [connectapi.ConfigWarning] for each key that has no effect, with the first reason that holds. C is the
// connector's configuration. A key that has its default is left alone, since forms write those out.
func Warnings[C any](values map[string]string, conditions []Condition) error {
	definition, err := connectapi.ConfigOf[C]()
	if err != nil {
		return err
	}

	isEnabled := strings.EqualFold(strings.TrimSpace(values[replicaSwitch]), "true")
	ofReplicas := When(!isEnabled, "without "+replicaSwitch+"=true")
	for _, key := range definition.Keys() {
		if strings.HasPrefix(key.Name, replicaPrefix) {
			ofReplicas.Keys = append(ofReplicas.Keys, key.Name)
		}
	}
	conditions = append(slices.Clip(conditions), ofReplicas)

	var warnings []error
	hasWarning := map[string]bool{}
	for _, condition := range conditions {
		for _, name := range condition.Keys {
			if condition.IsIdle && !hasWarning[name] && isChanged(definition, values, name) {
				hasWarning[name] = true
				text := settingname.Of(name) + " has no effect " + condition.Reason
				warnings = append(warnings, &connectapi.ConfigWarning{Key: name, Text: text})
			}
		}
	}
	return errors.Join(warnings...)
}

func isChanged(definition *connectapi.ConfigDef, values map[string]string, name string) bool {
	value := strings.TrimSpace(values[name])
	key, isDefined := definition.Key(name)
	if !isDefined || key.Default == nil {
		return value != ""
	}

	value = cmp.Or(value, strings.TrimSpace(values[key.OldName]))
	return value != "" && !strings.EqualFold(value, *key.Default)
}

// RetryTimeout returns the condition for the worker's errors.retry.timeout, in a connector that waits for its server by itself.
func RetryTimeout(values map[string]string, reason string) Condition {
	const key = "errors.retry.timeout"
	milliseconds, _ := strconv.ParseInt(strings.TrimSpace(values[key]), 10, 64) // the worker validates it
	return When(milliseconds > 0, reason, key)
}

// WithoutSchemas is the reason that goes with [connectapi.RecordShape.Schemaless].
const WithoutSchemas = "with value.converter.schemas.enable=false"
