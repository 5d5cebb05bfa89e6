// Package idlekeystest lets the test of a connector check that its table of idle keys is complete.
package idlekeystest

import (
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
)

// Undecided returns the keys of C that are not either in a condition or among those that are always in effect, and the names
// among the latter that are no keys. The names in always are separated by white space.
func Undecided[C any](conditions []idlekeys.Condition, always string) (names []string, err error) {
	definition, err := connectapi.ConfigOf[C]()
	if err != nil {
		return nil, err
	}

	for _, key := range definition.Keys() {
		hasCondition := slices.ContainsFunc(conditions, func(c idlekeys.Condition) bool { return slices.Contains(c.Keys, key.Name) })
		if hasCondition == slices.Contains(strings.Fields(always), key.Name) && !key.Internal && !strings.HasPrefix(key.Name, "replica.") {
			names = append(names, key.Name)
		}
	}
	for name := range strings.FieldsSeq(always) {
		if _, isDefined := definition.Key(name); !isDefined {
			names = append(names, name)
		}
	}
	return names, nil
}
