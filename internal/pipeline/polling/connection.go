package polling

import (
	"context"

	"github.com/penstockio/penstock/connect-api/cdc"
)

// connection has the sessions of a task.
type connection struct {
	system *System
	status *cdc.Status

	ctx     context.Context // of the sessions
	session Session         // nil after an error

	// holder keeps the snapshot of a copy open. If the snapshot has no name, other sessions can't share it.
	holder   Session
	snapshot string
}

// connect opens a session that works until ctx ends.
func (c *connection) connect(ctx context.Context) error {
	c.ctx = ctx
	return c.reconnect()
}

// freeze takes the snapshot that all later sessions read, unless there is one.
func (c *connection) freeze(ctx context.Context) (err error) {
	if c.holder == nil {
		c.holder, c.snapshot, err = c.system.connectFrozen(ctx, c.status, "")
	}
	return err
}

// releaseSnapshot is called when the task ends.
func (c *connection) releaseSnapshot() {
	closePool(c.snapshot)
	if c.holder != nil {
		c.holder.Close()
	}
}

// reconnect replaces the session, which is of no use after an error. Only one whose snapshot can't be shared has to stay.
func (c *connection) reconnect() error {
	if c.disconnect(); c.holder != nil && c.snapshot == "" {
		c.session = c.holder
		return nil
	}

	snapshot := c.snapshot
	if c.system.usesPool() { // the task reads no rows
		snapshot = ""
	}
	session, err := c.system.connectIn(c.ctx, c.status, snapshot)
	if err == nil {
		c.session = session
	}
	return err
}

func (c *connection) disconnect() {
	if c.session != nil && c.session != c.holder {
		c.session.Close()
	}
	c.session = nil
}

// open returns a table in the present session.
func (c *connection) open(p *polledTable) (_ *Table, err error) {
	if p.opened == nil || p.openedIn != c.session {
		p.opened, err = describeAs(c.ctx, c.session, p.Object, p.shape)
		p.openedIn = c.session
	}
	return p.opened, err
}

func (s *System) connectFrozen(ctx context.Context, status *cdc.Status, shared string) (Session, string, error) {
	session, err := s.Connect(ctx, status)
	if err != nil {
		return nil, "", err
	}
	if shared, err = session.Freeze(ctx, shared); err != nil {
		session.Close()
		return nil, "", err
	}
	return session, shared, nil
}

// connectIn opens a session that reads a shared snapshot, or the present rows if there is none.
func (s *System) connectIn(ctx context.Context, status *cdc.Status, snapshot string) (Session, error) {
	if snapshot == "" {
		return s.Connect(ctx, status)
	}
	session, _, err := s.connectFrozen(ctx, status, snapshot)
	return session, err
}
