package broker

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestEachSettingIsListedOnce(t *testing.T) {
	for i := 1; i < len(Keys); i++ {
		if Keys[i-1].Name >= Keys[i].Name {
			t.Errorf("%s is followed by %s", Keys[i-1].Name, Keys[i].Name)
		}
	}
}

// TestSegmentSizeIsASettingOfTheBroker: segment.bytes of topics has no effect, but log.segment.bytes has.
func TestSegmentSizeIsASettingOfTheBroker(t *testing.T) {
	for _, key := range Keys {
		if key.Name == segmentBytes && strings.Contains(key.Doc, "other brokers") {
			t.Errorf("%s is documented as %q", key.Name, key.Doc)
		}
	}

	_, err := resolveSettings(map[string]string{segmentBytes: "14"}, slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), "from 65536 to") {
		t.Errorf("segments of 14 bytes: %v", err)
	}
}

func TestSettingsWithoutEffectAreLogged(t *testing.T) {
	for setting, isLogged := range map[string]bool{
		"min.insync.replicas=2": true,
		"compression.type=zstd": true,
		"min.insync.replicas=1": false,
		"log.retention.ms=1000": false,
	} {
		var log strings.Builder
		name, value, _ := strings.Cut(setting, "=")

		_, err := resolveSettings(map[string]string{name: value}, slog.New(slog.NewTextHandler(&log, nil)))

		if err != nil || strings.Contains(log.String(), "has no effect") != isLogged {
			t.Errorf("%s: error %v, log %q", setting, err, log.String())
		}
	}
}

func TestLongestOffsetsRetentionDoesNotOverflow(t *testing.T) {
	values, err := resolveSettings(map[string]string{offsetsRetentionMinutes: "2147483647"}, discardLogs())
	if err != nil {
		t.Fatal(err)
	}

	if got := values.minutes(offsetsRetentionMinutes); got < 100*365*24*time.Hour {
		t.Errorf("offsets are kept for %v", got)
	}
}

func TestChangedDefaultAppliesToExistingTopics(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, nil)
	createTopic(t, b, "default", 1)
	createTopic(t, b, "own", 1, "retention.ms", "5000")
	check := func(when string) {
		for name, want := range map[string]int64{"default": -1, "own": 5000} {
			q, _ := b.topics.Get(name).Queue(0)
			if p, _ := b.store.Policy(q); p.RetentionMs != want {
				t.Errorf("%s, topic %s has a retention of %d ms, want %d", when, name, p.RetentionMs, want)
			}
		}
	}

	stopBroker(t, b)
	b = startBroker(t, dir, map[string]string{"log.retention.ms": "-1"})
	check("after a restart")

	stopBroker(t, b)
	b = startBrokerWith(t, Config{DataDir: dir, rebuildIndex: true})
	check("after rebuilding the index")
}

func TestRetentionCanBeSetInHoursOrMinutes(t *testing.T) {
	for want, given := range map[string]map[string]string{
		"-1":      {"log.retention.hours": "-1"},
		"7200000": {"log.retention.hours": "2"},
		"60000":   {"log.retention.hours": "2", "log.retention.minutes": "1"},
		"5":       {"log.retention.hours": "2", "log.retention.ms": "5"},
	} {
		s, err := resolveSettings(given, slog.New(slog.DiscardHandler))
		if got := s.given["log.retention.ms"]; got != want || err != nil {
			t.Errorf("%v became %s ms (%v), want %s", given, got, err, want)
		}
	}
}
