package main

import (
	"context"
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
)

func TestCommandsFindTheTokenOfALocalBroker(t *testing.T) {
	guard := accesstest.GuardWithToken(t)
	b, err := broker.Open(broker.Config{
		DataDir:   t.TempDir(),
		Listeners: []broker.Listener{{Name: "PLAINTEXT", Host: "127.0.0.1"}},
		Security:  broker.Security{Access: access.NewStore(access.Config{LocalUsers: guard})},
	}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close(context.Background()) })
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}

	expectExit(t, exit.Refused, "topic create orders --bootstrap-servers "+b.Addr())
	accesstest.WriteToken(t, guard, b.Addr())
	expectExit(t, exit.OK, "topic create orders --bootstrap-servers "+b.Addr())
}
