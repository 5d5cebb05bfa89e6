package amqp

import (
	"time"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/wait"
)

// require returns an error unless the client may do an operation on a queue or an exchange.
func (c *conn) require(op access.Operation, a address) error { return c.requireOn(op, a.resource()) }

func (c *conn) requireOn(op access.Operation, resource string) error {
	if c.user.Check("", op, access.Topic, resource) {
		return nil
	}
	return wire.AccessRefused.Errorf("no ACL allows user %s to %s topic %s", c.user.User, op, resource)
}

// limitedUser returns the user whose limits apply to new queues, exchanges and bindings, or "" if the client is unrestricted.
func (c *conn) limitedUser() string {
	if c.user.IsUnrestricted() {
		return ""
	}
	return c.user.User
}

// audit writes a change of the topology into the audit log, and charges the quota for changes.
func (c *conn) audit(operation string, d *definition) error {
	c.charge(access.ControllerMutationRate, 1)
	details := map[string]string{"vhost": d.vhost, d.kind.String(): d.name}
	if d.kind == kindBinding {
		details["destination"], details["routing_key"] = d.destination.resource(), d.routingKey
	}
	return c.user.RecordChange(operation, "topic:"+d.resource(), nil, details)
}

func (c *conn) verifyCertificates() error {
	if len(c.certificates) == 0 {
		return nil
	}
	return c.server.config.TLS.Verify(c.certificates)
}

// versionedQuotas caches the quotas of a client for one version of the users and ACLs.
type versionedQuotas struct {
	serving.Quotas
	version uint64
}

// charge counts an amount against one of the client's quotas, and returns for how long the client must be throttled.
func (c *conn) charge(quota string, amount float64) time.Duration {
	s, quotas := c.server, c.quotas.Load()
	if version := s.Access.Version(); quotas == nil || quotas.version != version {
		quotas = &versionedQuotas{s.Access.ClientLimits(c.user.User, c.name), version}
		c.quotas.Store(quotas)
	}

	debt := quotas.Charge(s.Meter, quota, amount)
	if debt > 0 {
		s.metrics.Refuse(quota)
	}
	return debt
}

// pay charges a quota, and stops reading from the client for the throttle time.
func (c *conn) pay(quota string, amount float64) {
	if debt := c.charge(quota, amount); debt > 0 {
		c.appender.flush()
		wait.Sleep(c.ctx, debt)
		c.extendDeadlines(debt)
	}
}
