package schemas

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Another registry can answer each reference with whatever it likes.
func TestReferencesAreFollowedOnlyUpToTheLimits(t *testing.T) {
	next := func(r Reference) []Reference {
		return []Reference{{Name: fmt.Sprint(r.Version), Version: r.Version + 1}}
	}
	sameName := make([]Reference, 2*maxDependencies)
	for i := range sameName {
		sameName[i].Version = i + 1
	}
	large := strings.Repeat("x", MaxTextSize)

	for name, c := range map[string]struct {
		answer   func(Reference) Schema
		maxCalls int
	}{
		"an endless chain":       {func(r Reference) Schema { return Schema{References: next(r)} }, maxDependencies + 1},
		"a chain of large texts": {func(r Reference) Schema { return Schema{Text: large, References: next(r)} }, 4},
		"a chain of large rules": {func(r Reference) Schema {
			return Schema{RuleSet: []byte(large), References: next(r)}
		}, 4},
		"one name for many versions": {func(r Reference) Schema {
			if r.Version > 0 {
				return Schema{}
			}
			return Schema{References: sameName}
		}, maxDependencies + 1},
	} {
		calls := 0
		_, err := Dependencies(Schema{References: []Reference{{Name: "first"}}}, func(r Reference) (Schema, error) {
			if calls++; calls > c.maxCalls {
				t.Fatalf("%s: more than %d schemas were fetched", name, c.maxCalls)
			}
			return c.answer(r), nil
		})

		if CodeOf(err) != InvalidSchema {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestARepeatedReferenceIsFollowedOnce(t *testing.T) {
	s := Schema{References: slices.Repeat([]Reference{{Name: "a"}}, 2*maxDependencies)}

	calls := 0
	found, err := Dependencies(s, func(Reference) (Schema, error) { calls++; return Schema{}, nil })

	if calls != 1 || len(found) != 1 || err != nil {
		t.Errorf("%d calls have found %d schemas: %v", calls, len(found), err)
	}
}
