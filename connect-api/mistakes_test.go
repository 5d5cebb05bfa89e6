package connectapi

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestOffsetsTellMissingValuesFromWrongOnes(t *testing.T) {
	for offset, isMissing := range map[Offset]bool{
		"":                   true,
		NewOffset("b", 1):    true,
		NewOffset("a", nil):  true,
		NewOffset("a", true): false,
	} {
		_, intErr := offset.Int64("a")
		_, textErr := offset.Text("a")

		for _, err := range []error{intErr, textErr} {
			if err == nil || errors.Is(err, ErrNoValue) != isMissing {
				t.Errorf("offset %s: the error is %v", offset, err)
			}
		}
	}
}

func TestErrorsWithoutACauseHaveAText(t *testing.T) {
	for want, err := range map[string]error{
		"the value of url": ConfigError("url", nil),
		"transient":        Retry(nil, 0),
		"data":             DataError(nil),
		"not-connected":    NotConnectedError(nil),
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the text is %q, want %q in it", err, want)
		}
	}
}

func TestPrintingAReaderReadsNothing(t *testing.T) {
	r := NewReader(AppendString(nil, "text"))

	printed := fmt.Sprint(&r)

	if text := r.Text(); text != "text" {
		t.Errorf("after printing %s, the reader returns %q", printed, text)
	}
}
