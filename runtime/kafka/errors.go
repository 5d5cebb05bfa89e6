package kafka

import (
	"context"
	"errors"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// IsTransient reports whether an error goes away by itself, as when a broker restarts. Clients retry by
// themselves, so a consumer only has to go on reading. Errors that need somebody to act, such as a missing
// permission, are not transient.
func IsTransient(err error) bool {
	if protocolError, ok := errors.AsType[*kerr.Error](err); ok {
		return protocolError.Retriable || isLostMembership(protocolError)
	}

	// The client library calls a failed dial permanent, and also a connection that ends before its first
	// answer, since the address may be wrong, or TLS missing. But a broker that restarts looks the same. Even
	// its name may be gone meanwhile.
	var netError *net.OpError
	isFailedDial := errors.As(err, &netError) && netError.Op == "dial"
	if isFailedDial || errors.Is(err, io.EOF) {
		return true
	}

	hasContextEnded := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	return hasContextEnded || kgo.IsRetryableBrokerErr(err)
}

// isLostMembership reports whether the coordinator does not know a group member any more. The member joins again.
// FENCED_INSTANCE_ID is something else: another member has the place.
func isLostMembership(err *kerr.Error) bool {
	switch err {
	case kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress, kerr.MemberIDRequired:
		return true
	default:
		return false
	}
}

// IsDenied reports whether a request about a topic was refused because the client's user lacks an ACL.
func IsDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// IsTopicRecreated reports whether a client can't read or write any more because its topic was deleted, and
// perhaps created again. Only a new client can use the new topic. These errors are transient for IsTransient
// as well, since a topic that was just created gives them for a moment.
func IsTopicRecreated(err error) bool {
	return errors.Is(err, kerr.UnknownTopicID) ||
		errors.Is(err, kerr.UnknownTopicOrPartition) ||
		errors.Is(err, kerr.InconsistentTopicID)
}
