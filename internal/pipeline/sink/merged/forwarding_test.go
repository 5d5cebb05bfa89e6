package merged

import (
	"reflect"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
)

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
