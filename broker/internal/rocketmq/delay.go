package rocketmq

import v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

// sendDelayed stores a message with a delivery time. It has passed all checks but those of encodeBatch and of that time.
func (s *Server) sendDelayed(*caller, *outgoing) (*v2.SendResultEntry, error) {
	return nil, refuse(v2.Code_NOT_IMPLEMENTED, "this broker takes no delayed messages")
}
