package postgres

import (
	"context"

	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

func validate(ctx context.Context, cfg Config) error {
	_, err := newSettings(cfg)
	return err
}

func checkServer(s *settings, conn *server.Conn) error { return nil }
