package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/testenv"
	"github.com/penstockio/penstock/rest/api"
)

func TestAWarningOfLostRecordsOutlastsARestartUntilItIsAcknowledged(t *testing.T) {
	t.Parallel()
	s := server(t, "file")
	in := filepath.Join(s.Dir, "in.txt")
	write(t, in, "no JSON\n")
	s.Create(t, "in", config{
		"connector.class": "FileStreamSource",
		"file":            in,
		"topic":           "lines",
		"value.converter": "StringConverter",
	})
	s.Create(t, "out", config{
		"connector.class":  "FileStreamSink",
		"file":             filepath.Join(s.Dir, "out.txt"),
		"topics":           "lines,liness",
		"value.converter":  "JsonConverter",
		"errors.tolerance": "all",
	})
	await := func(what string, holds func(status api.StateInfo, taskWarning string) bool) {
		t.Helper()
		testenv.Eventually(t, time.Minute, what, func() bool {
			status, err := s.Client().Status(t.Context(), "out")
			isRunning := err == nil && len(status.Tasks) == 1 && status.Tasks[0].State == api.Running
			return isRunning && holds(status, status.Tasks[0].Warning)
		})
	}
	const lost = "in no dead letter queue"

	await("the task warns, and only the task", func(status api.StateInfo, warning string) bool {
		hasBoth := strings.Contains(warning, lost) &&
			strings.Contains(warning, "\nthese topics do not exist, and are read when they do: liness")
		return hasBoth && len(status.EarlierWarnings) == 0
	})
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	s.Start(t)
	await("only the lasting warning is left", func(status api.StateInfo, warning string) bool {
		return warning == "" && len(status.EarlierWarnings) == 1 && strings.Contains(status.EarlierWarnings[0], lost)
	})

	if err := s.Client().AcknowledgeWarnings(t.Context(), "out"); err != nil {
		t.Fatal(err)
	}
	await("no warning is left", func(status api.StateInfo, _ string) bool { return len(status.EarlierWarnings) == 0 })
}
