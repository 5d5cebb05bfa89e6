package mqtt

import (
	"time"

	"github.com/penstockio/penstock/broker/internal/mqtt/packet"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/internal/wait"
)

// rights is what a client may do by one version of the users, ACLs and quotas.
type rights struct {
	version uint64
	filters *access.FilterRights
	mayRead []bool // the topic of each route
	limits  serving.Quotas
}

// rights returns what the client may do now.
func (c *conn) rights() *rights {
	s := c.server
	r := c.lastRights.Load()
	if version := s.Access.Version(); r == nil || r.version != version {
		r = &rights{version: version, filters: c.user.FilterRights(c.clientID), limits: s.Access.ClientLimits(c.user.User, c.clientID)}
		for _, route := range s.config.TopicMap {
			r.mayRead = append(r.mayRead, c.user.IsAllowed(access.Read, access.Topic, route.Topic))
		}
		c.lastRights.Store(r)
	}
	return r
}

func (r *rights) mayGet(m *message) bool {
	return r.mayRead[m.route] && r.filters.Allows(access.Read, m.name)
}

// mayShare reports whether the client may get all messages of a filter. Otherwise it would keep some from its group.
func (r *rights) mayShare(routes TopicMap, filter string) bool {
	for _, route := range routes.routesOf(filter) {
		if !r.mayRead[route] {
			return false
		}
	}
	return r.filters.Allows(access.Read, filter) && !r.filters.DeniesSome(access.Read, filter)
}

// maySubscribe reports whether the client may subscribe to a filter. A denial goes into the audit log.
func (c *conn) maySubscribe(sub *subscription) bool {
	const request = "SUBSCRIBE"
	r, routes := c.rights(), c.server.config.TopicMap
	found := routes.routesOf(sub.filter)
	if len(found) == 0 || !r.filters.Check(request, access.Read, sub.filter) {
		return false
	}

	for _, route := range found {
		if !c.user.Check(request, access.Read, access.Topic, routes[route].Topic) {
			return false
		}
	}
	return !sub.isShared() || r.mayShare(routes, sub.filter)
}

// routeToPublish returns the route of a name, or an error if the client may not publish it.
func (c *conn) routeToPublish(request, name string) (int, *packet.Error) {
	routes := c.server.config.TopicMap
	route := routes.find(name)
	switch {
	case route < 0:
		return 0, packet.Errorf(packet.NotAuthorized, "mqtt.topic.map has no topic for %.200q", name)
	case !c.rights().filters.Check(request, access.Write, name):
		return 0, packet.Errorf(packet.NotAuthorized, "no ACL allows user %s to write mqtt-filter %.200q", c.user.User, name)
	case !c.user.Check(request, access.Write, access.Topic, routes[route].Topic):
		return 0, packet.Errorf(packet.NotAuthorized, "no ACL allows user %s to write topic %s", c.user.User, routes[route].Topic)
	}
	return route, nil
}

// pay takes an amount from the client's account for a quota, if there is one, and waits while that is in debt.
func (c *conn) pay(quota string, amount float64) {
	if debt := c.rights().limits.Charge(c.server.Meter, quota, amount); debt > 0 {
		c.server.metrics.Refuse(quota)
		select {
		case <-time.After(debt):
		case <-c.ended:
		}
	}
}

// watchLogins ends the connections whose credentials are no longer valid, until the server drains.
func (s *Server) watchLogins() {
	const certificateInterval = time.Minute
	for version, checkedAt := s.Access.Version(), time.Now(); wait.Sleep(s.draining, time.Second); {
		if current := s.Access.Version(); current != version || time.Since(checkedAt) > certificateInterval {
			version, checkedAt = current, time.Now()
			s.checkLogins()
		}
	}
}

func (s *Server) checkLogins() {
	for _, c := range s.connected() {
		if err := c.whyLoginEnded(); err != nil {
			c.user.Record(audit.Session, "", err.Error())
			c.end(packet.Errorf(packet.NotAuthorized, "the credentials are no longer valid"))
			continue
		}

		s.mu.Lock()
		if len(c.session.memberships) > 0 { // it may take from a group again
			c.kick()
		}
		s.mu.Unlock()
	}
}

func (c *conn) whyLoginEnded() error {
	s := c.server
	if err := s.config.CheckSession(s.Access, c.user); err != nil || len(c.certificates) == 0 {
		return err
	}
	return s.config.TLS.Verify(c.certificates)
}
