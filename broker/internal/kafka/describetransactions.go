package kafka

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/txn"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/limits/regexpsize"
)

// describeProducers returns the idempotent producers of partitions, and where their open transactions begin
// (KIP-664).
func (s *Server) describeProducers(r *request, req *kmsg.DescribeProducersRequest, resp *kmsg.DescribeProducersResponse) {
	req.Topics = distinctBy(req.Topics, func(t *kmsg.DescribeProducersRequestTopic) string { return t.Topic })
	resp.Topics = make([]kmsg.DescribeProducersResponseTopic, 0, len(req.Topics))

	for _, reqTopic := range req.Topics {
		partitions := distinct(reqTopic.Partitions)
		respTopic := kmsg.NewDescribeProducersResponseTopic()
		respTopic.Topic = reqTopic.Topic
		respTopic.Partitions = make([]kmsg.DescribeProducersResponseTopicPartition, 0, len(partitions))
		for _, partition := range partitions {
			var producers []store.ProducerState
			_, q, err := s.findPartition(r, access.Read, reqTopic.Topic, partition)
			if err == nil {
				producers, err = s.store.Producers(q, func() bool { return r.reserveResponse(producerBytes) })
			}
			if !r.reserveResponse(partitionErrorBytes) {
				return // the response is not sent
			}

			p := kmsg.NewDescribeProducersResponseTopicPartition()
			p.Partition = partition
			p.ErrorCode, p.ErrorMessage = errorCode(err), partitionErrorMessage(err)
			p.ActiveProducers = make([]kmsg.DescribeProducersResponseTopicPartitionActiveProducer, len(producers))
			for i, producer := range producers {
				p.ActiveProducers[i] = describeProducer(producer)
			}
			respTopic.Partitions = append(respTopic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, respTopic)
	}
}

func describeProducer(state store.ProducerState) kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
	p := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
	p.ProducerID = state.ID
	p.ProducerEpoch = int32(state.Epoch)
	p.LastSequence = state.LastSequence
	p.LastTimestamp = state.LastTimestamp
	p.CurrentTxnStartOffset = state.TransactionStart
	return p
}

func (s *Server) describeTransactions(
	r *request, req *kmsg.DescribeTransactionsRequest, resp *kmsg.DescribeTransactionsResponse,
) {
	ids := distinct(req.TransactionalIDs)
	resp.TransactionStates = make([]kmsg.DescribeTransactionsResponseTransactionState, 0, len(ids))

	for _, id := range ids {
		state := kmsg.NewDescribeTransactionsResponseTransactionState()
		state.TransactionalID = id
		state.ProducerID, state.ProducerEpoch, state.StartTimestamp = -1, -1, -1
		state.Topics = []kmsg.DescribeTransactionsResponseTransactionStateTopic{}

		record, exists := s.txns.Lookup(id)
		if !r.reserveResponse(int64(len(record.Partitions)) * txnPartitionBytes) {
			return // the response is not sent
		}
		switch {
		case !r.isAllowed(access.Describe, access.TransactionalID, id):
			state.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
		case !exists:
			state.ErrorCode = kerr.TransactionalIDNotFound.Code
		default:
			s.describeTransaction(r, &record, &state)
		}
		resp.TransactionStates = append(resp.TransactionStates, state)
	}
}

// describeTransaction fills in the state of a transactional id.
func (s *Server) describeTransaction(
	r *request, record *txn.Record, state *kmsg.DescribeTransactionsResponseTransactionState,
) {
	state.State = record.State.String()
	state.TimeoutMillis = record.TimeoutMs
	state.ProducerID, state.ProducerEpoch = record.ProducerID, record.Epoch
	if record.StartTimeMs > 0 {
		state.StartTimestamp = record.StartTimeMs
	}

	indexes := map[topic.ID]int{} // of topics in state.Topics
	for _, partition := range record.Partitions {
		i, ok := indexes[partition.Topic]
		if !ok {
			t := s.topics.GetByID(partition.Topic)
			if t == nil || !r.isVisible(access.Topic, t.Name) {
				continue
			}
			if !r.reserveResponse(listedNameBytes + int64(len(t.Name))) {
				return // it is not sent
			}

			stateTopic := kmsg.NewDescribeTransactionsResponseTransactionStateTopic()
			stateTopic.Topic = t.Name
			i = len(state.Topics)
			indexes[partition.Topic] = i
			state.Topics = append(state.Topics, stateTopic)
		}
		state.Topics[i].Partitions = append(state.Topics[i].Partitions, partition.Partition)
	}
}

// maxPatternLength limits the regular expression of ListTransactions, which is compared with all transactional ids.
const maxPatternLength = 1024

// maxListingTime bounds the work that a pattern can cause.
const maxListingTime = 5 * time.Second

// listTransactions returns the transactional ids that pass all filters of the request.
func (s *Server) listTransactions(r *request, req *kmsg.ListTransactionsRequest, resp *kmsg.ListTransactionsResponse) {
	resp.UnknownStateFilters = []string{}
	resp.TransactionStates = []kmsg.ListTransactionsResponseTransactionState{}

	filter, unknownStates, err := newTransactionFilter(req)
	resp.UnknownStateFilters = append(resp.UnknownStateFilters, unknownStates...)
	if err != nil {
		resp.ErrorCode = errorCode(err)
		return
	}
	hasOnlyUnknownStates := len(req.StateFilters) > 0 && len(filter.states) == 0
	if hasOnlyUnknownStates {
		return
	}

	records := s.txns.List()
	var size int64
	ctx, cancel := context.WithTimeout(r.ctx, maxListingTime)
	defer cancel()
	for i := range records {
		if ctx.Err() != nil {
			resp.ErrorCode, resp.TransactionStates = kerr.RequestTimedOut.Code, resp.TransactionStates[:0]
			return
		}

		record := &records[i]
		if !r.isVisible(access.TransactionalID, record.TransactionalID) || !filter.matches(record) {
			continue
		}
		state := kmsg.NewListTransactionsResponseTransactionState()
		state.TransactionalID = record.TransactionalID
		state.ProducerID = record.ProducerID
		state.TransactionState = record.State.String()
		resp.TransactionStates = append(resp.TransactionStates, state)
		size += listedNameBytes + int64(len(record.TransactionalID))
	}

	r.reserveResponse(size) // the ids are copied when the response is encoded
}

// transactionFilter holds the filters of a ListTransactions. One that is empty matches everything.
type transactionFilter struct {
	states      []txn.State
	producerIDs map[int64]bool
	minDuration int64 // ms; -1: none
	pattern     *regexp.Regexp
	now         int64 // Unix ms
}

// newTransactionFilter returns the filters of a request, and the names of states that don't exist.
func newTransactionFilter(req *kmsg.ListTransactionsRequest) (f transactionFilter, unknownStates []string, err error) {
	f = transactionFilter{
		producerIDs: setOf(req.ProducerIDFilters),
		minDuration: -1,
		now:         time.Now().UnixMilli(),
	}
	for _, name := range distinct(req.StateFilters) {
		if state, ok := txn.ParseState(name); ok {
			f.states = append(f.states, state)
		} else {
			unknownStates = append(unknownStates, name)
		}
	}

	if req.Version >= 1 {
		f.minDuration = req.DurationFilterMillis
	}
	pattern := stringOrEmpty(req.TransactionalIDPattern)
	if req.Version >= 2 && pattern != "" {
		if len(pattern) > maxPatternLength || !regexpsize.IsModest(pattern) {
			return f, unknownStates, kerr.InvalidRegularExpression
		}
		if f.pattern, err = regexp.Compile("^(?:" + pattern + ")$"); err != nil {
			return f, unknownStates, kerr.InvalidRegularExpression
		}
	}
	return f, unknownStates, nil
}

// matches reports whether a transactional id passes all filters.
func (f *transactionFilter) matches(record *txn.Record) bool {
	if len(f.states) > 0 && !slices.Contains(f.states, record.State) {
		return false
	}
	if f.producerIDs != nil && !f.producerIDs[record.ProducerID] {
		return false
	}
	if f.minDuration >= 0 {
		isOpen := record.StartTimeMs != 0
		if !isOpen || f.now-record.StartTimeMs <= f.minDuration {
			return false
		}
	}
	return f.pattern == nil || f.pattern.MatchString(record.TransactionalID)
}
