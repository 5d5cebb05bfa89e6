package runtime

import (
	"errors"
	"strings"
	"testing"
)

func TestConfigurationsWhoseValidationWouldTakeLongAreRefused(t *testing.T) {
	patterns := strings.Repeat("$", maxOwnedPatternBytes+1)
	for name, cfg := range map[string]map[string]string{
		"groups":     {"topic.creation.groups": strings.Repeat("a,", maxListNames)},
		"a long one": {"predicates": strings.Repeat(" ", maxListBytes+1)},
		"a key":      {strings.Repeat("k", maxKeyBytes+1): ""},
		"the name":   {"name": strings.Repeat("n", maxKeyBytes+1)},
		"values":     {"x": strings.Repeat("x", maxValueBytes), "y": "y"},
		"references": {"x.password": strings.Repeat("x${a:}", maxReferences+1)},
		"lines":      {"x.password": strings.Repeat("secret\n", maxSecrets+1)},
		"patterns":   {OwnerKey: "user=eve", "topic.creation.default.include": patterns},
	} {
		if err := checkSize(cfg, nil); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}
