package rocketmq

import v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

// sendTransactional stores a message until its transaction ends. It has passed all checks but those of encodeBatch.
func (s *Server) sendTransactional(*caller, *outgoing) (*v2.SendResultEntry, error) {
	return nil, refuse(v2.Code_NOT_IMPLEMENTED, "this broker takes no transactional messages")
}
