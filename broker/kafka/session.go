package kafka

import "math"

// Session says who uses a connection, from where and through which listener.
type Session struct {
	Principal   string
	Address     string
	Listener    string
	IsInProcess bool // the connection is inside the broker's process

	clientID string
}

// ClientID returns the name that the client gives itself in its requests.
func (s *Session) ClientID() string { return s.clientID }

// Operation is what a request wants to do, numbered as in Kafka's ACLs.
type Operation int8

// The operations that requests need.
const (
	Read            Operation = 3
	Write           Operation = 4
	Create          Operation = 5
	Delete          Operation = 6
	Alter           Operation = 7
	Describe        Operation = 8
	DescribeConfigs Operation = 10
	AlterConfigs    Operation = 11
	IdempotentWrite Operation = 12
)

// Resource is a type of resources, numbered as in Kafka's ACLs.
type Resource int8

// The types of resources that requests use.
const (
	TopicResource         Resource = 2
	GroupResource         Resource = 3
	ClusterResource       Resource = 4
	TransactionalResource Resource = 5 // a transactional id
)

// clusterName is the name of the only resource of type ClusterResource.
const clusterName = "kafka-cluster"

// Authorizer decides what a session may do. It must be quick and safe for concurrent use. So far the broker
// always uses AllowAll, except in tests.
type Authorizer interface {
	Allow(s *Session, op Operation, r Resource, name string) bool
}

// AllowAll is an Authorizer that allows everything.
type AllowAll struct{}

// Allow returns true.
func (AllowAll) Allow(*Session, Operation, Resource, string) bool { return true }

// isAllowed reports whether the sender of a request may do an operation on a resource.
func (s *Server) isAllowed(r *request, op Operation, resource Resource, name string) bool {
	return s.authorizer.Allow(r.session, op, resource, name)
}

// operationsNotRequested is sent in place of the allowed operations if the client did not ask for them.
const operationsNotRequested = math.MinInt32

// allowedOperations returns those of ops that the sender of a request may do, as a bit field (KIP-430).
func (s *Server) allowedOperations(r *request, resource Resource, name string, ops ...Operation) int32 {
	var bits int32
	for _, op := range ops {
		if s.isAllowed(r, op, resource, name) {
			bits |= 1 << op
		}
	}
	return bits
}

func (s *Server) allowedTopicOperations(r *request, name string) int32 {
	return s.allowedOperations(r, TopicResource, name,
		Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs)
}

func (s *Server) allowedGroupOperations(r *request, name string) int32 {
	return s.allowedOperations(r, GroupResource, name, Read, Delete, Describe)
}

func (s *Server) allowedClusterOperations(r *request) int32 {
	return s.allowedOperations(r, ClusterResource, clusterName,
		Create, Alter, Describe, DescribeConfigs, AlterConfigs, IdempotentWrite)
}
