package server

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// A pooler with transaction pooling lends a session of the server for one transaction at a time, and does not reset it. The
// settings of the connector would stay behind for the application, and the connector's next statement would run without them.
//
// A client can't ask for the mode of its pool, but it can watch it. Two clients take turns in asking for the process of
// the server. With session pooling, each keeps a process of its own. Otherwise the second client gets the process that
// the first has just returned, or the first gets another one if the pooler uses them in turn.

// poolProbeTimeout is how long the second client waits. A pool that is full and has session pooling never serves it.
const poolProbeTimeout = 3 * time.Second

// checkPooler returns an error if the session does not belong to this connection alone. It must come before any setting.
func (c *Conn) checkPooler(cfg *pgconn.Config) error {
	if _, isChecked := c.target.sessionPoolers.Load(c.host); isChecked {
		return nil
	}
	if isPooled, err := c.IsPooled(); !isPooled {
		return err
	}

	isShared, err := c.sharesProcesses(cfg)
	if err != nil {
		return fmt.Errorf("checking the pooler at %s: %w", c.host, err)
	}
	if isShared {
		return fmt.Errorf("%s is a pooler that shares the server's sessions between its clients, as PgBouncer does with "+
			"pool_mode=transaction. The connector's settings would reach the sessions of other clients. Connect to the server "+
			"itself, or to a pool with session pooling. With RDS Proxy, use the database's own endpoint", c.host)
	}
	c.target.sessionPoolers.Store(c.host, true)
	return nil
}

// sharesProcesses reports whether it has seen the pooler move a client to another process, or give one process to two clients.
func (c *Conn) sharesProcesses(cfg *pgconn.Config) (bool, error) {
	ctx, cancel := context.WithTimeout(c.ctx, poolProbeTimeout)
	defer cancel()
	clients := []*Conn{c}
	if pg, err := pgconn.ConnectConfig(ctx, cfg); err == nil { // without it, only a move shows
		defer func() { _ = pg.Close(ctx) }()
		clients = append(clients, &Conn{target: c.target, host: c.host, pg: pg, ctx: ctx, abort: cancel})
	}

	const rounds, questions = 5, 2 // other clients may take a process at the right moment, but hardly each time
	processes := make([]string, len(clients))
	for range rounds {
		for i := 0; i < len(clients); i++ {
			for range questions {
				pid, err := clients[i].serverProcess()
				if err != nil && i > 0 {
					clients = clients[:i]
					break
				} else if err != nil {
					return false, err
				}

				if pid != processes[i] && (processes[i] != "" || slices.Contains(processes, pid)) {
					return true, nil
				}
				processes[i] = pid
			}
		}
	}
	return false, nil
}

// serverProcess returns the id of the process that runs a statement. It changes nothing in the session.
func (c *Conn) serverProcess() (string, error) {
	row, err := firstRow(c.query("SELECT pg_catalog.pg_backend_pid()"))
	if err != nil {
		return "", err
	}
	return row.text(), nil
}
