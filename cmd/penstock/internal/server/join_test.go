package server

import (
	"log/slog"
	"strings"
	"testing"
)

func TestJoinNamesTheBrokerOfTheGroup(t *testing.T) {
	for join, want := range map[string]string{
		"10.0.0.1:9092": "10.0.0.1:9092",
		"broker.local":  "broker.local:9092",
		"::1":           "[::1]:9092",
		"[::1]":         "[::1]:9092",
	} {
		s := &Settings{values: map[string]string{"join": join}, origins: map[string]string{}}
		if err := s.join(join); err != nil || s.values["bootstrap.servers"] != want {
			t.Errorf("join=%s: %q, %v, want %q", join, s.values["bootstrap.servers"], err, want)
		}
	}
}

func TestJoinRefusesWhatDoesNotFit(t *testing.T) {
	for _, test := range []struct {
		values map[string]string
		want   string // in the error
	}{
		{map[string]string{"join": "a:1,b:2"}, "one broker"},
		{map[string]string{"join": "http://a:8083"}, "one broker"},
		{map[string]string{"join": "a:1", "data-dir": "d"}, "data-dir is set"},
		{map[string]string{"join": "a:1", "broker.listeners": "d"}, "broker.listeners is set"},
		{map[string]string{"join": "a:1", "bootstrap.servers": "b:1"}, "two clusters"},
	} {
		s := &Settings{values: test.values, origins: map[string]string{}}
		if err := s.join(test.values["join"]); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v: %v, want %q", test.values, err, test.want)
		}
	}
}

func TestServerRefusesToIgnoreAnotherCluster(t *testing.T) {
	for servers, isRefused := range map[string]bool{
		"":                              false,
		"localhost:9092":                false,
		"localhost:9093":                true,
		"kafka1:9092":                   true,
		"localhost:9092,localhost:9093": true,
	} {
		s := &Settings{values: map[string]string{"bootstrap.servers": servers}}
		log := slog.New(slog.DiscardHandler)

		if err := s.checkBootstrapServers(serverParts, log); (err != nil) != isRefused {
			t.Errorf("a server with bootstrap.servers=%s: %v", servers, err)
		}
		if err := s.checkBootstrapServers(workerParts, log); err != nil {
			t.Errorf("a worker with bootstrap.servers=%s: %v", servers, err)
		}
	}
}
