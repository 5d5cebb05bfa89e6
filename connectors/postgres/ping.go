package postgres

import (
	"context"

	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
)

var _, _ plans.Pinger = (*task)(nil), (*polledSession)(nil)

func (t *task) Ping(context.Context) error         { return t.conn.Exec("SELECT 1") }
func (s *rangeSession) Ping(context.Context) error { return s.conn.Exec("SELECT 1") }
