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

func TestLongestOffsetsRetentionDoesNotOverflow(t *testing.T) {
	values, err := resolveSettings(map[string]string{offsetsRetentionMinutes: "2147483647"}, discardLogs())
	if err != nil {
		t.Fatal(err)
	}

	if got := values.minutes(offsetsRetentionMinutes); got < 100*365*24*time.Hour {
		t.Errorf("offsets are kept for %v", got)
	}
}
