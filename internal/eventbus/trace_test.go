package eventbus

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

func TestStoredStepHasEveryField(t *testing.T) {
	bare := api.BusStep{Time: time.Date(2026, 11, 29, 10, 0, 0, 1200, time.UTC), Step: stepUnmatched}
	full := bare
	for field, value := range reflect.ValueOf(&full).Elem().Fields() {
		if value.CanInt() {
			value.SetInt(7)
		} else if field.Name != "Time" {
			value.SetString(field.Name + " \"ö\"\n")
		}
	}

	for _, step := range []api.BusStep{bare, full} {
		want, _ := json.Marshal(step)
		if got := appendStep(nil, step); string(got) != string(want) {
			t.Errorf("the step is stored as %s, want %s", got, want)
		}
	}
}
