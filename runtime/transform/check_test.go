package transform_test

import (
	"context"
	"errors"
	"testing"

	"github.com/penstockio/penstock/runtime/transform"
)

func TestCheckEndsWithItsContext(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	for _, cfg := range []map[string]string{
		{"transforms": "a", "transforms.a.type": "Flatten$Value"},
		{"predicates": "a", "predicates.a.type": "RecordIsTombstone"},
	} {
		if err := transform.Check(t.Context(), cfg); err != nil {
			t.Errorf("%v: %v", cfg, err)
		}
		if err := transform.Check(ended, cfg); !errors.Is(err, context.Canceled) {
			t.Errorf("%v, after the context has ended: %v", cfg, err)
		}
	}
}
