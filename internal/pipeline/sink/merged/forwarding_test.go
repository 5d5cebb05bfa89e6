package merged

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
)

// ableTarget has all interfaces that are passed on, and some that would reach the rows of other servers.
type ableTarget struct {
	*Target
	replica.CaseFolder
	replica.Customizer
	replica.DatabaseIdentifier

	replica.CutoverTarget
	replica.Grouper
	replica.RowChecker
	replica.Spooler
	replica.Transactor
}

func TestPartsHaveOnlyTheAbilitiesThatLeaveOtherServersAlone(t *testing.T) {
	const always = "Adopter CutoverMarker OriginalKeeper Replacer Scanner ScopeScanner TableIdentifier Target "
	const further = "CaseFolder Converter Customizer DatabaseIdentifier HashIndexer Indexer Loader Maintainer RangeCommitter"

	for names, target := range map[string]replica.Target{always: &fakeTarget{}, always + further: ableTarget{}} {
		g := &Target{environment: environment{real: abilities.Of(target)}}

		var got []string
		for field, value := range reflect.ValueOf(*g.Abilities()).Fields() {
			if !value.IsNil() {
				got = append(got, field.Name)
			}
		}

		want := strings.Fields(names)
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("the parts of a %T have %v, want %v", target, got, want)
		}
	}
}
