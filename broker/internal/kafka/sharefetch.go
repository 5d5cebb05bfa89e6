package kafka

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// recordLimitMode is the acquire mode of a client that wants no more records than it has asked for (KIP-1206).
const recordLimitMode = 1

// noLeaderChange stands in the fields that would name the new leader of a partition. 0 would mean node 0.
const noLeaderChange = -1

// shareFetch applies a member's acknowledgements, and acquires messages for it. It answers as soon as there is one,
// whatever minimum of bytes the client has asked for.
func (s *Server) shareFetch(r *request, req *kmsg.ShareFetchRequest, resp *kmsg.ShareFetchResponse) response {
	call, err := s.beginShareFetch(r, req)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
		return response{body: resp}
	}
	release := s.acquire(r, req, call)

	resp.AcquisitionLockTimeoutMillis = int32(call.LockDuration.Milliseconds())
	for id, results := range byTopic(call.Finish()) {
		respTopic := kmsg.ShareFetchResponseTopic{TopicID: id}
		for _, result := range results {
			respTopic.Partitions = append(respTopic.Partitions, s.newShareFetchPartition(r, result))
		}
		resp.Topics = append(resp.Topics, respTopic)
	}
	return response{body: resp, release: release}
}

func (s *Server) beginShareFetch(r *request, req *kmsg.ShareFetchRequest) (*sharegroup.Call, error) {
	request := &sharegroup.Request{
		Group:     stringOrEmpty(req.GroupID),
		Member:    stringOrEmpty(req.MemberID),
		Epoch:     req.ShareSessionEpoch,
		IsFetch:   true,
		IsRenewal: req.IsRenewAck,
	}
	if req.IsRenewAck && (req.MaxWaitMillis != 0 || req.MinBytes != 0 || req.MaxBytes != 0 || req.MaxRecords != 0) {
		return nil, fmt.Errorf("a ShareFetch that renews locks must not ask for records: %w", kerr.InvalidRequest)
	}

	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			named := sharegroup.PartitionRequest{ID: sharegroup.PartitionID{Topic: t.TopicID, Partition: p.Partition}}
			for _, b := range p.AcknowledgementBatches {
				named.Acknowledgements = append(named.Acknowledgements,
					sharegroup.Acknowledgement{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
			}
			request.Partitions = append(request.Partitions, named)
		}
	}
	for _, t := range req.ForgottenTopicsData {
		for _, partition := range t.Partitions {
			request.Forgotten = append(request.Forgotten, sharegroup.PartitionID{Topic: t.TopicID, Partition: partition})
		}
	}
	return s.beginShareCall(r, request)
}

// beginShareCall completes a request with what is known of its sender, and begins to serve it.
func (s *Server) beginShareCall(r *request, request *sharegroup.Request) (*sharegroup.Call, error) {
	if err := s.checkGroup(r, access.Read, request.Group); err != nil {
		return nil, err
	}

	request.User = r.session.limitedUser()
	request.CheckTopic = r.newTopicCheck()
	request.CheckLaneOf = func(group string) error { return s.checkLaneOf(r, group) }

	call, err := s.shareGroups.Begin(request)
	if err == nil && request.Epoch == sharegroup.OpeningEpoch {
		r.conn.shareSessions.add(call.Session)
	}
	s.logReachedLimit(r, err)
	return call, err
}

// newTopicCheck returns a function that returns an error if the sender of a request may not read a topic now. It is
// called for each partition, and again whenever a waiting fetch finds messages.
func (r *request) newTopicCheck() func(*topic.Topic) error {
	var last *topic.Topic // most partitions are of the same topic as the one before, and need no audit event of their own
	var lastErr error

	return func(t *topic.Topic) error {
		var isAllowed bool
		switch {
		case t != last:
			isAllowed = r.isAllowed(access.Read, access.Topic, t.Name)
		case lastErr != nil:
			return lastErr
		default:
			isAllowed = r.isStillAllowed(access.Read, access.Topic, t.Name)
		}

		last, lastErr = t, nil
		if !isAllowed { // the client may not know the name
			lastErr = fmt.Errorf("topic %s: %w", t.ID, kerr.TopicAuthorizationFailed)
		}
		return lastErr
	}
}

// acquire waits until a call has acquired messages, until the client's time is up, or until other connections need its
// memory. It acquires nothing once the group's ACL is gone; the client's next request gets the error.
//
// It returns the function that releases the memory of the messages.
func (s *Server) acquire(r *request, req *kmsg.ShareFetchRequest, call *sharegroup.Call) (release func()) {
	maxWait := time.Duration(max(req.MaxWaitMillis, 0)) * time.Millisecond
	waiting, stopWaiting := context.WithDeadline(r.ctx, r.startedAt.Add(maxWait))
	defer stopWaiting()
	defer r.onMemoryShortage(stopWaiting)()

	const copies = 2 // of the batches: in the response, and encoded
	var turn largeBatchTurn
	tryOnce := func() sharegroup.Progress {
		turns := s.shareTurns.of(r.session.User)
		turns <- struct{}{}
		defer func() { <-turns }()
		if r.ctx.Err() != nil || !r.isStillAllowed(access.Read, access.Group, stringOrEmpty(req.GroupID)) {
			return sharegroup.Progress{}
		}

		reserved := s.fetchBudget.reserve(copies * min(s.config.MaxFetchBytes, max(int(req.MaxBytes), 1)))
		progress := call.Acquire(sharegroup.Limits{
			Messages:      int64(req.MaxRecords),
			IsStrict:      req.ShareAcquireMode == recordLimitMode,
			Bytes:         reserved / copies,
			MaxFirstBatch: turn.maxFirstBatch(&s.fetchBudget, reserved),
		})
		s.fetchBudget.adjust(reserved, copies*progress.Bytes)

		// Waiting within the user's turn keeps a user with many groups from writing faster than one with few.
		if progress.Delaying != nil && progress.Bytes == 0 {
			_ = progress.Delaying.Wait() // if the log has failed, the next try reports that
		}
		return progress
	}

	for r.ctx.Err() == nil { // a client that is gone would only use up a delivery
		progress := tryOnce()
		if progress.IsHeldBack {
			turn.await(waiting, r)
			progress = tryOnce()
		}
		if progress.Bytes > 0 {
			return func() {
				s.fetchBudget.release(copies * progress.Bytes)
				turn.release()
			}
		}

		turn.release()
		if progress.Changed == nil || waiting.Err() != nil {
			break
		}
		select {
		case <-progress.Changed:
		case <-waiting.Done():
		}
	}
	return nil
}

// byTopic returns the results of each topic. The topics are in the order in which they first appear.
func byTopic(results []*sharegroup.PartitionResult) iter.Seq2[topic.ID, []*sharegroup.PartitionResult] {
	var ids []topic.ID
	grouped := map[topic.ID][]*sharegroup.PartitionResult{}
	for _, result := range results {
		id := result.ID.Topic
		if grouped[id] == nil {
			ids = append(ids, id)
		}
		grouped[id] = append(grouped[id], result)
	}

	return func(yield func(topic.ID, []*sharegroup.PartitionResult) bool) {
		for _, id := range ids {
			if !yield(id, grouped[id]) {
				return
			}
		}
	}
}

func (s *Server) newShareFetchPartition(r *request, result *sharegroup.PartitionResult) kmsg.ShareFetchResponseTopicPartition {
	p := kmsg.ShareFetchResponseTopicPartition{
		Partition:               result.ID.Partition,
		ErrorCode:               errorCode(result.FetchErr),
		ErrorMessage:            r.explain(result.FetchErr),
		AcknowledgeErrorCode:    errorCode(result.AcknowledgeErr),
		AcknowledgeErrorMessage: r.explain(result.AcknowledgeErr),
		Records:                 []byte{},
	}
	p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = noLeaderChange, noLeaderChange
	s.logReachedLimit(r, cmp.Or(result.FetchErr, result.AcknowledgeErr))

	for _, acquired := range result.Acquired {
		p.Records = result.Batches
		p.AcquiredRecords = append(p.AcquiredRecords, kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{
			FirstOffset:   acquired.First,
			LastOffset:    acquired.Last,
			DeliveryCount: acquired.Deliveries,
		})
	}
	if t := s.topics.GetByID(result.ID.Topic); t != nil && len(p.Records) > 0 {
		s.metrics.traffic.of(t.Name).fetchedBytes.Add(int64(len(p.Records)))
	}
	return p
}

// explain returns the message of a partition's error, unless the response has enough of those.
func (r *request) explain(err error) *string {
	if err == nil || r.explainedErrors == maxExplainedErrors {
		return nil
	}
	r.explainedErrors++
	return partitionErrorMessage(err)
}

// shareAcknowledge applies a member's acknowledgements, and answers when they are durable.
func (s *Server) shareAcknowledge(r *request, req *kmsg.ShareAcknowledgeRequest, resp *kmsg.ShareAcknowledgeResponse) {
	request := &sharegroup.Request{
		Group:     stringOrEmpty(req.GroupID),
		Member:    stringOrEmpty(req.MemberID),
		Epoch:     req.ShareSessionEpoch,
		IsRenewal: req.IsRenewAck,
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			named := sharegroup.PartitionRequest{ID: sharegroup.PartitionID{Topic: t.TopicID, Partition: p.Partition}}
			for _, b := range p.AcknowledgementBatches {
				named.Acknowledgements = append(named.Acknowledgements,
					sharegroup.Acknowledgement{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
			}
			request.Partitions = append(request.Partitions, named)
		}
	}
	call, err := s.beginShareCall(r, request)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
		return
	}

	resp.AcquisitionLockTimeoutMillis = int32(call.LockDuration.Milliseconds())
	for id, results := range byTopic(call.Finish()) {
		respTopic := kmsg.ShareAcknowledgeResponseTopic{TopicID: id}
		for _, result := range results {
			p := kmsg.ShareAcknowledgeResponseTopicPartition{Partition: result.ID.Partition}
			p.ErrorCode, p.ErrorMessage = errorCode(result.AcknowledgeErr), r.explain(result.AcknowledgeErr)
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = noLeaderChange, noLeaderChange
			respTopic.Partitions = append(respTopic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, respTopic)
	}
}

// shareSessions are the share sessions that a connection has opened. They end with it.
type shareSessions struct {
	sessions []*sharegroup.Session
	pruneAt  int // the length at which those that have ended are removed
}

func (s *shareSessions) add(session *sharegroup.Session) {
	if len(s.sessions) >= s.pruneAt {
		s.sessions = slices.DeleteFunc(s.sessions, (*sharegroup.Session).HasEnded)
		s.pruneAt = 2 * len(s.sessions)
	}
	s.sessions = append(s.sessions, session)
}

func (s *shareSessions) close() {
	for _, session := range s.sessions {
		session.Close()
	}
}
