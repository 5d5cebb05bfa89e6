package kafka

import (
	"fmt"
	"log/slog"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access/audit"
)

// addConnOfUser counts a connection for the user who has logged in on it, or returns an error if that user has too many.
func (s *Server) addConnOfUser(c *conn, user string) error {
	if limit := c.limits.ConnectionsPerUser; !s.conns.CountFor(user, c, limit) {
		s.metrics.Refuse(serving.RefusedUserConnections)
		return fmt.Errorf("the user has %d connections, which is max.connections.per.user", limit)
	}
	return nil
}

// watchUsers ends the sessions that a change of the users has ended, until the server drains.
func (s *Server) watchUsers() {
	for {
		changed := s.access.Changed()
		for _, c := range s.conns.List() {
			if err := c.identity.Load().Ended(); err != nil {
				c.endSession(err.Error())
			}
		}

		select {
		case <-changed:
		case <-s.draining.Done():
			return
		}
	}
}

// endUntrustedSessions ends those sessions of a listener whose certificates are not trusted any more.
func (s *Server) endUntrustedSessions(l *Listener) {
	for _, c := range s.conns.List() {
		if certificates := c.certificates.Load(); c.listener == l && certificates != nil {
			if err := l.TLS.Verify(*certificates); err != nil {
				c.endSession(err.Error())
			}
		}
	}
}

// endSession closes the connection without answering what is in flight.
func (c *conn) endSession(why string) {
	if c.socket.Close() != nil {
		return // it was closed already
	}

	identity := c.identity.Load()
	identity.Record(audit.Session, "", why)
	c.server.metrics.Refuse(serving.RefusedSessionEnded)
	c.server.limiters.brokenConns.Log(c.log, slog.LevelInfo, "ending a connection", "user", identity.User, "reason", why)
}
