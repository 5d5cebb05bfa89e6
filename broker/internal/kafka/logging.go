package kafka

import (
	"errors"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/txn"
	"github.com/penstockio/penstock/broker/sharegroup"
)

// logLimiters limit how many lines clients can make the server log. There is one limiter for each kind of line.
type logLimiters struct {
	undecodable         lograte.Limiter // requests that can't be decoded
	failed              lograte.Limiter // requests that could not be answered
	refusedConns        lograte.Limiter // connections beyond the limit
	brokenConns         lograte.Limiter // connections that ended with an error
	incompatibleMembers lograte.Limiter // clients that have no protocol in common with the group they try to join
	reachedLimits       lograte.Limiter // requests that were refused because of a limit of groups or transactions
	refusedBatches      lograte.Limiter // record batches that were refused for their content
}

// maxTopicLines is how many topics that one request creates or deletes get a log line of their own.
const maxTopicLines = 20

// logFurtherTopics logs how many other topics the request has created or deleted, if there are any. topics is the
// number of all of them.
func (s *Server) logFurtherTopics(message string, topics int) {
	if further := topics - maxTopicLines; further > 0 {
		s.log.Info(message, "topics", further)
	}
}

// logReachedLimit logs an error if it is about a limit of groups or transactions. The client only gets a
// code, which does not name the limit.
func (s *Server) logReachedLimit(r *request, err error) {
	if errors.Is(err, group.ErrLimit) || errors.Is(err, txn.ErrLimit) || errors.Is(err, sharegroup.ErrLimit) {
		s.limiters.reachedLimits.Log(s.log, slog.LevelWarn, "refusing a request",
			"client", r.session.clientID, "peer", r.session.peer, "error", err)
	}
}

// logIncompatibleMember logs an error if it means that a client tried to join a group with which it has no protocol in
// common. The client only gets a code, and the members of the group would not notice at all.
func (s *Server) logIncompatibleMember(r *request, err error) {
	if errors.Is(err, kerr.InconsistentGroupProtocol) {
		s.limiters.incompatibleMembers.Log(s.log, slog.LevelWarn,
			"a client has no protocol in common with its group: "+
				"give it another group.id, or a protocol that all members support",
			"client", r.session.clientID, "peer", r.session.peer, "error", err)
	}
}
