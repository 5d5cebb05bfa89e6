package e2e

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

//tier:long These tests run hand-written connectors with real servers.

func TestAWarningOfLostRecordsOutlastsARestartUntilItIsAcknowledged(t *testing.T) {
	tier.In(t, tier.Full)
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

func TestAnswersAndStatusesSayWhatAConfigurationLeavesBehind(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	in := filepath.Join(s.Dir, "in.txt")
	write(t, in, "one\n")
	source := api.Config{"connector.class": "FileStreamSource", "file": in, "topic": "lines"}
	put := func(extra api.Config) (warnings string, err error) {
		config := maps.Clone(source)
		maps.Copy(config, extra)
		info, err := s.Client().PutConfig(t.Context(), "in", config)
		return strings.Join(info.Warnings, "\n"), err
	}

	_, err := put(api.Config{
		"topic.creation.default.partitions":         "1",
		"topic.creation.default.replication.factor": "1",
		"topic.creation.default.retention.ms":       "7d",
	})
	if err == nil || !strings.Contains(err.Error(), "topic.creation.default.retention.ms") {
		t.Errorf("a setting that the broker would refuse gives the error %v", err)
	}

	warnings, err := put(api.Config{"tasks.max": "3", "fille": "x"})
	if err != nil || warnings != "fille is not known and has no effect; did you mean file?" {
		t.Fatalf("a new connector has the warnings %q (%v)", warnings, err)
	}
	testenv.Eventually(t, time.Minute, "the source has written, and says that it has one task", func() bool {
		offsets, _ := s.Client().Offsets(t.Context(), "in")
		status, _ := s.Client().Status(t.Context(), "in")
		return len(offsets.Offsets) == 1 && strings.Contains(strings.Join(status.Warnings, "\n"), "tasks.max=3 has no effect")
	})

	newShell(t, s.REST, s.Broker).expect(0, "topic list --url "+s.REST, "lines") // the worker names its broker

	awaitAnswer(t, s, "/connectors/in/topics", "lines")
	if _, err := put(api.Config{"key.converter": "StringConverter"}); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, time.Minute, "the status keeps the warning about the change", func() bool {
		status, _ := s.Client().Status(t.Context(), "in")
		return len(status.EarlierWarnings) == 1 && strings.Contains(status.EarlierWarnings[0], "the change of key.converter")
	})

	if _, err := s.Client().Delete(t.Context(), "in", api.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if warnings, err = put(nil); err != nil || !strings.Contains(warnings, "penstock connector offsets reset in") {
		t.Errorf("a connector that is created again has the warnings %q (%v)", warnings, err)
	}
}

func TestNullsOnlyBecomeDefaultsOnRequest(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "file")
	produce(t, s, value("rows", `{"schema":{"type":"struct","fields":[{"field":"secret","type":"string"},`+
		`{"field":"state","type":"string","optional":true,"default":"new"}]},"payload":{"secret":"s","state":null}}`))
	const ofConverter, ofTransform = "value.converter.replace.null.with.default", "transforms.drop.replace.null.with.default"

	for name, settings := range map[string]config{"converter": {ofConverter: "true"}, "transform": {ofTransform: "true"}, "neither": {}} {
		out := filepath.Join(s.Dir, name+".txt")
		sink := fileSink(out, "rows")
		maps.Copy(sink, settings)
		maps.Copy(sink, config{
			"value.converter":         "JsonConverter",
			"transforms":              "drop",
			"transforms.drop.type":    "ReplaceField$Value",
			"transforms.drop.exclude": "secret",
		})
		s.Create(t, name, sink)

		testenv.Eventually(t, time.Minute, name+" has written the row", func() bool { return readFile(t, out) != "" })
		if text := readFile(t, out); strings.Contains(text, "new") != (len(settings) > 0) {
			t.Errorf("%s has written %s", name, text)
		}
	}
}
