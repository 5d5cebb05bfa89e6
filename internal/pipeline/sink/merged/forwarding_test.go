package merged

import (
	"reflect"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
)

// declined has the optional interfaces that [Target] lacks, even if the real target has them.
type declined interface {
	// These write rows without the steps of a part, which give them the table's columns and keep the other parts' states.
	replica.Grouper
	replica.Spooler
	replica.Transactor

	// The key of a part begins with its shard, which is no number.
	replica.RangeScanner

	// These would remove or tag the rows of other servers too. See [Target.Erasable].
	replica.Purger
	replica.Remover
	replica.Rewriter
	replica.Tagger
	replica.TagWarner

	// These check or change the definition of a whole table, which no single part decides.
	replica.Auditor
	replica.Furnisher
	replica.Rebuilder
	abilities.ColumnEmptier
	abilities.ComparisonChecker
	abilities.DirectLoader
	abilities.InPlaceStager
	abilities.OwnColumnChecker
	abilities.PreparedChecker

	// These would count the rows of other servers too.
	abilities.EmptyFinder
	abilities.RowCounter

	// These hand over or take back whole tables. A copy finishes its tables through [Target.Unwrap].
	replica.Attacher
	replica.Finisher
	replica.Tidier
	abilities.Appender
	abilities.ColumnMatcher
	abilities.ObjectKeeper
	abilities.SwapPreparer
}

func TestEachOptionalInterfaceIsForwardedOrDeclined(t *testing.T) {
	type everything interface {
		forwarded
		declined
	}
	ofWrapper := reflect.ValueOf(*abilities.Of(&Target{}))
	ofEverything := reflect.ValueOf(*abilities.Of(struct{ everything }{}))

	for field, value := range ofWrapper.Fields() {
		isForwarded := reflect.TypeFor[forwarded]().Implements(field.Type)
		switch {
		case !isForwarded && !reflect.TypeFor[declined]().Implements(field.Type):
			t.Errorf("%s is neither forwarded nor declined. Decline it if it could reach the rows of another server", field.Name)
		case !isForwarded && !value.IsNil():
			t.Errorf("%s is declined, but Target has its methods", field.Name)
		case ofEverything.FieldByName(field.Name).IsNil():
			t.Errorf("abilities.Of does not look for %s", field.Name)
		}
	}
}
