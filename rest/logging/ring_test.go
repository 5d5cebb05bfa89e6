package logging

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestRingSelectsLines(t *testing.T) {
	var ring Ring
	log := slog.New(ring.Handler())
	log.Info("about no connector")
	log.Info("1", "connector", "a")
	log.With("connector", "a").Warn("2", "task", 0)
	log.With("connector", "a", "task", 1).Error("3", "connector", "b")
	first := ring.Read(api.LogQuery{Connector: "a", Limit: 9}).Lines[0]

	for query, want := range map[api.LogQuery]string{
		{Connector: "a", Limit: 9}:                    "123",
		{Connector: "a", Limit: 2}:                    "…23",
		{Connector: "a", Limit: 9, Level: "error"}:    "3",
		{Connector: "a", Limit: 1, Task: new(0)}:      "2",
		{Connector: "a", Limit: 2, Since: first.Time}: "23",
		{Connector: "b", Limit: 9}:                    "",
	} {
		logs, got := ring.Read(query), ""
		if logs.IsTruncated {
			got = "…"
		}
		for _, line := range logs.Lines {
			got += line.Message
		}
		if got != want {
			t.Errorf("%+v: got %q, want %q", query, got, want)
		}
	}
}

func TestRingStaysWithinItsBytes(t *testing.T) {
	var ring Ring
	log := slog.New(ring.Handler())
	long := strings.Repeat("x", maxLineSize-2*lineOverhead)

	log.Info(long+long, "connector", "quiet")
	for range 100 {
		log.Info(long, "connector", "noisy")
	}
	quiet := ring.Read(api.LogQuery{Connector: "quiet", Limit: 100})
	noisy := ring.Read(api.LogQuery{Connector: "noisy", Limit: 100})
	if len(quiet.Lines) != 1 || len(quiet.Lines[0].Message) > maxLineSize {
		t.Error("the line of the quiet connector was dropped, or not cut")
	}
	if !noisy.IsTruncated || len(noisy.Lines)*len(long) > maxConnectorSize {
		t.Errorf("the noisy connector has %d lines", len(noisy.Lines))
	}

	for connector := range 1100 {
		log.Info(long, "connector", connector)
	}
	if len(ring.connectors)*len(long) > maxRingSize || len(ring.connectors) != ring.lines.Len() {
		t.Errorf("the ring has %d lines of %d connectors", ring.lines.Len(), len(ring.connectors))
	}
}
