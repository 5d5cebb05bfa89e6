package replica

import (
	"errors"
	"testing"
)

func TestOnlyReceiptsOfTheKnownFormatAreRead(t *testing.T) {
	type receipt struct{ File string }
	if r, err := DecodeReceipt[receipt]([]byte(`{"format": 1, "file": "a"}`), 1); err != nil || r.File != "a" {
		t.Errorf("got %+v, %v", r, err)
	}

	for _, text := range []string{``, `{"file": "a"}`, `{"format": 2}`, `{"format": 1, "file": 7}`} {
		if _, err := DecodeReceipt[receipt]([]byte(text), 1); !errors.Is(err, ErrNeedsLoad) {
			t.Errorf("the receipt %q has the error %v, want ErrNeedsLoad", text, err)
		}
	}
}
