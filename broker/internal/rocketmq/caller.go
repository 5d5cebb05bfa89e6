package rocketmq

import (
	"context"
	"strings"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/broker/internal/serving"
	"github.com/penstockio/penstock/internal/access"
)

// The metadata of a request.
const (
	clientIDKey      = "x-mq-client-id"
	languageKey      = "x-mq-language"
	namespaceKey     = "x-mq-namespace"
	dateTimeKey      = "x-mq-date-time"
	authorizationKey = "authorization"
)

const maxClientIDBytes = 512

// caller is the sender of one request.
type caller struct {
	*access.Session // has the user, and the address of the client
	clientID        string
	namespace       string // for resources that name none

	ctx    context.Context // ends when the client stops waiting
	method string
	server *Server
	conn   *connection
	stream grpc.ServerStream

	memory       reservation
	requestBytes int
	limits       serving.Quotas
}

// newCaller returns a caller who is not identified yet.
func (s *Server) newCaller(method string, stream grpc.ServerStream) *caller {
	ctx := stream.Context()
	from, _ := peer.FromContext(ctx)
	conn := from.AuthInfo.(*connection)
	return &caller{
		ctx:    ctx,
		method: method,
		server: s,
		conn:   conn,
		stream: stream,
		memory: reservation{memory: &s.requests, conn: conn},
	}
}

// begin identifies the caller, and then reads a request of at most limit bytes.
func (c *caller) begin(req proto.Message, limit int) error {
	if err := c.identify(); err != nil {
		return err
	}
	if err := c.checkQuota(access.RequestPercentage); err != nil {
		return err
	}
	c.chargeQuota(access.RequestPercentage, 100*serving.RequestCost.Seconds())
	return c.read(req, limit)
}

func (c *caller) identify() error {
	c.clientID, c.namespace = c.metadata(clientIDKey), c.metadata(namespaceKey)
	if strings.TrimSpace(c.clientID) == "" || len(c.clientID) > maxClientIDBytes {
		c.conn.noteUnidentified()
		return refuse(v2.Code_CLIENT_ID_REQUIRED, "the metadata needs an %s of 1 to %d bytes", clientIDKey, maxClientIDBytes)
	}

	result, err := c.logIn()
	if err != nil {
		return err
	}
	c.Session, c.limits = result.session, result.limits
	return nil
}

func (c *caller) metadata(key string) string {
	if values := metadata.ValueFromIncomingContext(c.ctx, key); len(values) > 0 {
		return values[0]
	}
	return ""
}

// language returns the programming language that the client names, such as JAVA.
func (c *caller) language() string { return c.metadata(languageKey) }

// host returns the address and the port from which the client has connected.
func (c *caller) host() string { return c.conn.RemoteAddr().String() }

// require returns an error if the ACLs do not allow the caller an operation. A denial goes into the audit log.
func (c *caller) require(op access.Operation, t access.ResourceType, name string) error {
	if c.Check(c.method, op, t, name) {
		return nil
	}
	c.server.metrics.Refuse(serving.RefusedDenied)
	return refuse(v2.Code_FORBIDDEN, "no ACL allows user %s to %s %s %s", c.User, op, t, name)
}

// checkQuota returns an error while the caller's account for a quota is in debt. As with Kafka's protocol, a request is
// served whole and paid for afterwards. A short debt is waited out, because clients give up after a few refusals.
func (c *caller) checkQuota(quota string) error {
	const maxWait = time.Second

	debt := c.limits.Charge(c.server.Meter, quota, 0)
	if debt == 0 {
		return nil
	}

	c.server.metrics.Refuse(quota)
	c.pause(min(debt, maxWait))
	if debt = c.limits.Charge(c.server.Meter, quota, 0); debt == 0 {
		return nil
	}
	return refuse(v2.Code_TOO_MANY_REQUESTS, "the quota %s=%.0f is used up for the next %v",
		quota, c.limits[quota].Rate, debt.Round(time.Millisecond))
}

// chargeQuota takes an amount from the caller's account for a quota, if there is one.
func (c *caller) chargeQuota(quota string, amount float64) {
	c.limits.Charge(c.server.Meter, quota, amount)
}
