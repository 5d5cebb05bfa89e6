package rocketmq

import (
	"errors"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/internal/access"
)

// sendTransactional stores a message until its transaction ends. It has passed all checks but those of encodeBatch.
func (s *Server) sendTransactional(c *caller, m *outgoing) (*v2.SendResultEntry, error) {
	entry, handle, err := s.park(m, parked.Request{
		FirstCheck: max(m.SystemProperties.OrphanedTransactionRecoveryDuration.AsDuration(), 0),
		Sender:     parked.SenderOf(c.clientID),
	})
	if err != nil {
		return nil, err
	}
	entry.TransactionId = handle.String()
	return entry, nil
}

// endTransaction commits or rolls back a message, whether the producer says so by itself or because it was asked.
func (s *Server) endTransaction(c *caller, req *v2.EndTransactionRequest) (*v2.EndTransactionResponse, error) {
	t, err := c.topic(req.Topic, access.Write)
	if err != nil {
		return nil, err
	}
	handle, err := parked.ParseHandle(req.TransactionId)
	if err != nil {
		return nil, refuse(v2.Code_INVALID_TRANSACTION_ID, "%.100q is no transaction id", req.TransactionId)
	}

	var decision parked.State
	switch req.Resolution {
	case v2.TransactionResolution_COMMIT:
		decision = parked.Committed
	case v2.TransactionResolution_ROLLBACK:
		decision = parked.RolledBack
	default: // the producer does not know yet, and will be asked again
		return &v2.EndTransactionResponse{}, nil
	}

	err = c.decide(t, handle, decision)
	if errors.Is(err, parked.ErrUnknown) || errors.Is(err, parked.ErrConflict) {
		return nil, refuse(v2.Code_INVALID_TRANSACTION_ID, "transaction %s of topic %s: %v", handle, t.Name, err)
	}
	return &v2.EndTransactionResponse{}, err
}
