package kafka

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/penstockio/penstock/access/audit"
)

// addConnOfUser counts a connection for the user who has logged in on it, or returns an error if that user has too many.
func (s *Server) addConnOfUser(c *conn, user string) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if limit := c.limits.ConnectionsPerUser; s.connsByUser[user] >= limit {
		s.metrics.refuse(refusedUserConnections)
		return fmt.Errorf("the user has %d connections, which is max.connections.per.user", limit)
	}
	s.connsByUser[user]++
	c.countedUser = user
	return nil
}

// watchUsers ends the sessions that a change of the users has ended, until the server drains.
func (s *Server) watchUsers() {
	for {
		changed := s.access.Changed()
		for _, c := range s.openConns() {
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
	for _, c := range s.openConns() {
		if certificates := c.certificates.Load(); c.listener == l && certificates != nil {
			if err := l.TLS.Verify(*certificates); err != nil {
				c.endSession(err.Error())
			}
		}
	}
}

func (s *Server) openConns() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.conns))
}

// endSession closes the connection without answering what is in flight.
func (c *conn) endSession(why string) {
	if c.socket.Close() != nil {
		return // it was closed already
	}

	identity := c.identity.Load()
	identity.Record(audit.Session, "", why)
	c.server.metrics.refuse(refusedSessionEnded)
	c.server.limiters.brokenConns.Log(c.log, slog.LevelInfo, "ending a connection", "user", identity.User, "reason", why)
}
