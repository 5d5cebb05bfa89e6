package kafka

import (
	"log/slog"
	"testing"
)

// The client library has narrower limits than Java's clients.
func TestEverySettingThatPassesValidationMakesAClient(t *testing.T) {
	clients, err := New(Config{Bootstrap: []string{"127.0.0.1:1"}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}

	for kind, parsers := range map[string]map[string]settingParser{"producer": producerParsers, "consumer": consumerParsers} {
		for key := range parsers {
			for _, value := range []string{"0", "1", "61000", "209715200", "2147483647", "by_duration:P1DT2H"} {
				dependsOnAnother := key == "session.timeout.ms" || key == "heartbeat.interval.ms"
				if dependsOnAnother || CheckSetting(kind, key, value) != nil {
					continue
				}

				opts, _ := parsers[key](value)
				client, err := clients.Raw(kind, opts...)
				if err != nil {
					t.Errorf("%s.%s=%s: %v", kind, key, value, err)
					continue
				}
				client.Close()
			}
		}
	}
}
