package rocketmq

import (
	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/access"
)

// loginResult is who has sent the last request of a connection. The next one is mostly from the same client.
type loginResult struct {
	clientID string
	version  uint64 // of the users, ACLs and quotas

	session *access.Session
	limits  map[string]access.ClientLimit
}

// logIn returns who the caller is.
func (c *caller) logIn() (*loginResult, error) {
	s := c.server
	version := s.Access.Version()
	if last := c.conn.lastLogin.Load(); last != nil && last.clientID == c.clientID && last.version == version {
		return last, nil
	}
	if !s.Access.IsOpen() && !s.config.AllowsAnonymous {
		return nil, refuse(v2.Code_UNAUTHORIZED, "the broker has users, so the client needs an access key")
	}

	result := &loginResult{
		clientID: c.clientID,
		version:  version,
		session:  s.Access.NewSession(c.conn.origin, access.Identity{User: access.Anonymous}),
		limits:   s.Access.ClientLimits(access.Anonymous, c.clientID),
	}
	c.conn.lastLogin.Store(result)
	return result, nil
}
