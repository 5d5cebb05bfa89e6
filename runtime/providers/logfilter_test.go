package providers

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestLogFilterRemovesPresentAndEarlierSecrets(t *testing.T) {
	earlier := &Resolved{Values: map[string]string{"password": `hunter"1`}}
	present := &Resolved{Values: map[string]string{"url": "http://me:hunter2@host", "private.key": "hunter3\nhunter4"}}
	present.noteValue("pin", "${env:PIN}", "hunter5")
	var filter LogFilter
	filter.Add(earlier, &connectapi.ConfigDef{})
	for range maxEarlierSecrets {
		filter.Add(present, &connectapi.ConfigDef{})
	}

	var out strings.Builder
	log := filter.Logger(slog.New(slog.NewJSONHandler(&out, nil))).With("a", "hunter2")
	log.Info("hunter4", "error", fmt.Errorf("%q", `hunter"1`), "nested", map[string]any{"b": "hunter5"}, "count", 3)

	if text := out.String(); strings.Contains(text, "hunter") || !strings.Contains(text, `${env:PIN}]","count":3`) {
		t.Errorf("got %s", text)
	}
}
