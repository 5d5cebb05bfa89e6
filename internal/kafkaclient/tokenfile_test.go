package kafkaclient

import (
	"net/url"
	"testing"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
)

func TestATokenIsReadHoweverItWasSaved(t *testing.T) {
	for form, path := range textfiletest.Files(t, "token", "abc\n") {
		source := tokenSource{endpoint: &url.URL{Path: path}}
		if err := source.readFile(); err != nil || source.token != "abc" {
			t.Errorf("%s: got %q, %v", form, source.token, err)
		}
	}
}
