package kafka

import (
	"math"
	"slices"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
)

// session says who uses a connection, from where and through which listener.
type session struct {
	*access.Session
	peer     string // host:port
	clientID string // the name that the client gives itself in its requests
}

// RecordChange writes a change into the audit log. One that a worker makes for a connector counts for its owner.
func (s *session) RecordChange(operation, resource string, before, after any) error {
	if owner := s.limitedUser(); s.IsSuper() && owner != "" {
		return s.RecordChangeFor(owner, operation, resource, before, after)
	}
	return s.Session.RecordChange(operation, resource, before, after)
}

// isAllowed reports whether the sender of a request may do an operation on a resource. A denial goes into the audit log.
// What the request's row in the table of rights does not have is never allowed.
func (r *request) isAllowed(op access.Operation, t access.ResourceType, name string) bool {
	if slices.Contains(r.api.rights, right{op, t}) && r.session.Check(r.api.name, op, t, name) {
		return true
	}
	r.conn.server.metrics.Refuse(serving.RefusedDenied)
	return false
}

// isStillAllowed is isAllowed for a request that was allowed before it waited. Only a denial goes into the audit log.
func (r *request) isStillAllowed(op access.Operation, t access.ResourceType, name string) bool {
	return r.session.IsAllowed(op, t, name) || r.isAllowed(op, t, name)
}

// isAllowedOnCluster is isAllowed for the cluster.
func (r *request) isAllowedOnCluster(op access.Operation) bool {
	return r.isAllowed(op, access.Cluster, access.ClusterName)
}

// isVisible reports whether the sender of a request may see a resource in a list. It is not audited.
func (r *request) isVisible(t access.ResourceType, name string) bool {
	return r.session.IsAllowed(access.Describe, t, name)
}

// mayActAsBroker reports whether the sender has the right that Kafka's brokers need for their requests to each other. In Kafka it
// can stand in for a few others.
func (r *request) mayActAsBroker() bool {
	return r.session.IsAllowed(access.ClusterAction, access.Cluster, access.ClusterName)
}

// operationsNotRequested is sent in place of the allowed operations if the client did not ask for them.
const operationsNotRequested = math.MinInt32

// allowedOperations returns what the sender of a request may do with a resource, as a bit field (KIP-430).
func (r *request) allowedOperations(t access.ResourceType, name string) (bits int32) {
	if !r.isVisible(t, name) {
		return 0
	}

	for _, op := range t.Operations() {
		if r.session.IsAllowed(op, t, name) {
			bits |= 1 << op
		}
	}
	return bits
}
