package server

import (
	"context"
	"time"
)

// A new session costs the server more than reading a small table does, and takes more round trips. So a session that has
// served a read waits a moment for the next one.
const maxSiblingIdleTime = time.Second

// WithSibling calls work with another session on the same server, which is aborted if ctx ends meanwhile. Unless work fails,
// it must leave the session as it was. WithSibling may be called while another method runs.
func (c *Conn) WithSibling(ctx context.Context, work func(*Conn) error) error {
	other, err := c.takeSibling(ctx)
	if err != nil {
		return err
	}

	stop := context.AfterFunc(ctx, other.Abort)
	err = work(other)
	if !stop() || err != nil || other.IsBroken() {
		other.Close()
		return err
	}

	go func() {
		select {
		case c.idleSiblings <- other:
		case <-time.After(maxSiblingIdleTime):
			other.Close()
		case <-c.ctx.Done():
			other.Close()
		}
	}()
	return nil
}

// takeSibling returns a session that outlasts ctx.
func (c *Conn) takeSibling(ctx context.Context) (*Conn, error) {
	select {
	case other := <-c.idleSiblings:
		if other.pg.Ping(ctx) == nil {
			return other, nil
		}
		other.Close()
	default:
	}

	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()
	return c.Sibling(lasting)
}
