package kafka

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/topic"
)

func TestAppendToList(t *testing.T) {
	for _, c := range []struct{ list, items, want string }{
		{"delete", "compact", "delete,compact"},
		{"", "a,b", "a,b"},
		{"a", "a", "a"},
	} {
		if got := appendToList(c.list, c.items); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestSubtractFromList(t *testing.T) {
	for _, c := range []struct{ list, items, want string }{
		{"delete,compact", "delete", "compact"},
		{"a", "b", "a"},
		{"a", "a", ""},
	} {
		if got := subtractFromList(c.list, c.items); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// TestUnknownOperationsOnSettingsAreRefused: a client with an operation of a later version must not change a list by it.
func TestUnknownOperationsOnSettingsAreRefused(t *testing.T) {
	settings := map[string]string{topic.CleanupPolicy: "compact,delete"}
	value := "delete"
	change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: topic.CleanupPolicy, Op: 9, Value: &value}

	err := (&Server{}).changeSettings(settings, []kmsg.IncrementalAlterConfigsRequestResourceConfig{change})

	if !errors.Is(err, kerr.InvalidRequest) || settings[topic.CleanupPolicy] != "compact,delete" {
		t.Errorf("the settings are %v, the error is %v", settings, err)
	}
}
