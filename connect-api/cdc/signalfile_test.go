package cdc

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/format/textfile/textfiletest"
)

func TestSignalsAreReadHoweverTheyWereSaved(t *testing.T) {
	for form, path := range textfiletest.Files(t, "signals", strings.Repeat(`{"id":"1","type":"log"}`+"\n", 2)) {
		var settings Settings
		settings.SignalChannels, settings.SignalFile = []string{"file"}, path
		if got, err := settings.takeFileSignals(); err != nil || len(got) != 2 {
			t.Errorf("%s: got %v, %v", form, got, err)
		}
	}
}
