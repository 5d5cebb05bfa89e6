package rocketmq

import (
	"net"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

const (
	// brokerName is the same in all routes. The broker's id is 0, since Java's client reads from no other.
	brokerName = "penstock"

	// maxRouteQueues limits the queues in a route. The server chooses the partitions for sending and receiving, so
	// those that a route leaves out are used all the same.
	maxRouteQueues = 256

	maxEndpointsBytes = 1 << 10
)

func (s *Server) queryRoute(c *caller, req *v2.QueryRouteRequest) (*v2.QueryRouteResponse, error) {
	t, err := c.topic(req.Topic, access.Describe)
	if err != nil {
		return nil, err
	}
	broker, err := c.broker(req.Endpoints)
	if err != nil {
		return nil, err
	}

	if se := s.sessions.of(c); se != nil {
		se.noteRoute(req.Topic)
	}

	queues := make([]*v2.MessageQueue, min(t.Partitions(), maxRouteQueues))
	types := acceptedTypes(t)
	for i := range queues {
		queues[i] = &v2.MessageQueue{
			Topic:              req.Topic,
			Id:                 int32(i),
			Permission:         permissionOf(t, int32(i)),
			Broker:             broker,
			AcceptMessageTypes: types,
		}
	}
	return &v2.QueryRouteResponse{Status: statusOK, MessageQueues: queues}, nil
}

// broker returns the broker as a route names it. Clients connect to its endpoints from then on. So these are the ones
// that the client has used, which also work behind a proxy or a port mapping.
func (c *caller) broker(used *v2.Endpoints) (*v2.Broker, error) {
	if proto.Size(used) > maxEndpointsBytes {
		return nil, refuse(v2.Code_ILLEGAL_ACCESS_POINT, "the endpoints have more than %d bytes", maxEndpointsBytes)
	}

	if local, ok := c.conn.LocalAddr().(*net.TCPAddr); ok && len(used.GetAddresses()) == 0 {
		used = &v2.Endpoints{
			Scheme:    v2.AddressScheme_IPv6,
			Addresses: []*v2.Address{{Host: local.IP.String(), Port: int32(local.Port)}},
		}
		if local.IP.To4() != nil {
			used.Scheme = v2.AddressScheme_IPv4
		}
	}
	return &v2.Broker{Name: brokerName, Endpoints: used}, nil
}

func permissionOf(t *topic.Topic, partition int32) v2.Permission {
	takesMessages := isWritable(t) && partition < t.WritablePartitions
	switch {
	case takesMessages && isReadable(t):
		return v2.Permission_READ_WRITE
	case takesMessages:
		return v2.Permission_WRITE
	case isReadable(t):
		return v2.Permission_READ
	}
	return v2.Permission_NONE
}

var allTypes = []v2.MessageType{
	v2.MessageType_NORMAL, v2.MessageType_FIFO, v2.MessageType_DELAY, v2.MessageType_TRANSACTION,
}

// acceptedTypes returns the types of messages that a topic takes. The slice must not be modified.
func acceptedTypes(t *topic.Topic) []v2.MessageType {
	if t.Config.RocketMQMessageType != "MIXED" {
		for i, messageType := range allTypes {
			if t.Config.RocketMQMessageType == messageType.String() {
				return allTypes[i : i+1]
			}
		}
	}
	return allTypes
}
