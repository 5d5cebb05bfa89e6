package kafka

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// readCommitted is the isolation level of clients that want to read committed transactions only.
const readCommitted = 1

// fetchRequest is a Fetch that is being served.
type fetchRequest struct {
	server  *Server
	request *request
	body    *kmsg.FetchRequest

	response      *kmsg.FetchResponse
	recordBatches []partitionBatches
	release       func() // frees the memory of the record batches
	hasError      bool   // some partition has an error, so the request is answered without waiting

	turn largeBatchTurn

	// The partitions to read. Each of these lists has one element for each partition.
	cursors    []store.Cursor
	partitions []*kmsg.FetchResponseTopicPartition
	topics     []*topic.Topic
	epochs     []int32 // the leader epoch that the client knows, -1 if it does not say

	seen map[queue.ID]bool // to find partitions that are named twice; nil if that is not necessary
}

// fetch returns record batches. It waits until there are as many bytes as the client wants, until a partition
// has an error, until the client's time is up, or until other connections need its memory.
//
// Fetch sessions (KIP-227) are refused, which every client accepts.
func (s *Server) fetch(r *request) response {
	req := r.body.(*kmsg.FetchRequest)
	f := &fetchRequest{server: s, request: r, body: req, response: kmsg.NewPtrFetchResponse()}
	f.response.Version = req.Version
	f.response.Topics = []kmsg.FetchResponseTopic{}

	if code := f.check(); code != noError {
		f.response.ErrorCode = code
		if req.Version < 7 { // there is no error code for the whole response yet
			f.refuseAllPartitions(code)
		}
		return response{body: f.response}
	}

	f.addPartitions()
	f.refuseWrongEpochs()
	if len(f.cursors) > 0 {
		f.read()
	}
	return response{body: f.response, recordBatches: f.recordBatches, release: f.release}
}

// check returns an error code if the request as a whole is refused.
func (f *fetchRequest) check() int16 {
	replica := f.body.ReplicaID
	if f.body.Version >= 15 {
		replica = f.body.ReplicaState.ID
	}

	switch {
	case replica >= 0:
		return kerr.InvalidRequest.Code // only a follower sends it, and there are none
	case f.body.SessionID != 0:
		return kerr.FetchSessionIDNotFound.Code
	case f.body.Version >= 7 && f.body.SessionEpoch > 0:
		return kerr.InvalidFetchSessionEpoch.Code
	}
	return noError
}

func (f *fetchRequest) refuseAllPartitions(code int16) {
	for i := range f.body.Topics {
		reqTopic := &f.body.Topics[i]
		respTopic := kmsg.NewFetchResponseTopic()
		respTopic.Topic, respTopic.TopicID = reqTopic.Topic, reqTopic.TopicID
		for j := range reqTopic.Partitions {
			p := newFetchPartition(reqTopic.Partitions[j].Partition)
			p.ErrorCode = code
			respTopic.Partitions = append(respTopic.Partitions, p)
		}
		f.response.Topics = append(f.response.Topics, respTopic)
	}
}

func newFetchPartition(partition int32) kmsg.FetchResponseTopicPartition {
	p := kmsg.NewFetchResponseTopicPartition()
	p.Partition = partition
	p.HighWatermark, p.LastStableOffset, p.LogStartOffset = -1, -1, -1
	p.PreferredReadReplica = -1
	p.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
	p.RecordBatches = []byte{} // librdkafka fails on null (invariant 5)
	return p
}

// addPartitions fills in the response with all partitions of the request, and adds those that the client can read to
// the partitions to read.
func (f *fetchRequest) addPartitions() {
	f.prepareDuplicateCheck()
	f.response.Topics = make([]kmsg.FetchResponseTopic, len(f.body.Topics))
	for i := range f.body.Topics {
		reqTopic, respTopic := &f.body.Topics[i], &f.response.Topics[i]
		respTopic.Topic, respTopic.TopicID = reqTopic.Topic, reqTopic.TopicID
		respTopic.Partitions = make([]kmsg.FetchResponseTopicPartition, len(reqTopic.Partitions))

		t, code := f.findTopic(reqTopic)
		for j := range reqTopic.Partitions {
			reqPartition, respPartition := &reqTopic.Partitions[j], &respTopic.Partitions[j]
			*respPartition = newFetchPartition(reqPartition.Partition)
			if code != noError {
				f.refuse(respPartition, code)
				continue
			}
			f.addPartition(t, reqPartition, respPartition)
		}
	}
}

// maxUncheckedPartitions is how many partitions a Fetch may name without being checked for duplicates. The check would
// take time, and a few duplicates do no harm.
const maxUncheckedPartitions = 16

// prepareDuplicateCheck makes addPartition refuse partitions that are named twice, if the request has many partitions.
// Otherwise a client could name one partition a hundred thousand times. Every append to it would then be slow for as
// long as the request waits.
func (f *fetchRequest) prepareDuplicateCheck() {
	partitions := 0
	for i := range f.body.Topics {
		partitions += len(f.body.Topics[i].Partitions)
	}
	if partitions > maxUncheckedPartitions {
		f.seen = make(map[queue.ID]bool, partitions)
	}
}

// findTopic returns a topic of the request, or an error code if the client can't read it.
func (f *fetchRequest) findTopic(reqTopic *kmsg.FetchRequestTopic) (*topic.Topic, int16) {
	var t *topic.Topic
	name := reqTopic.Topic
	if f.body.Version >= 13 {
		if t = f.server.topics.GetByID(reqTopic.TopicID); t == nil {
			return nil, kerr.UnknownTopicID.Code
		}
		name = t.Name
	} else {
		t = f.server.topics.Get(name)
	}

	if !f.request.isAllowed(access.Read, access.Topic, name) {
		return nil, kerr.TopicAuthorizationFailed.Code
	}
	if t == nil {
		return nil, kerr.UnknownTopicOrPartition.Code
	}
	return t, noError
}

// addPartition adds a partition to those to read.
func (f *fetchRequest) addPartition(
	t *topic.Topic, reqPartition *kmsg.FetchRequestTopicPartition, respPartition *kmsg.FetchResponseTopicPartition,
) {
	q, ok := t.Queue(reqPartition.Partition)
	if !ok {
		q, ok = f.drainedQueue(t, reqPartition)
	}
	if !ok {
		f.refuse(respPartition, kerr.UnknownTopicOrPartition.Code)
		return
	}
	if f.seen != nil {
		if f.seen[q] {
			f.refuse(respPartition, kerr.InvalidRequest.Code)
			return
		}
		f.seen[q] = true
	}

	f.cursors = append(f.cursors, store.Cursor{
		Queue:         q,
		Offset:        reqPartition.FetchOffset,
		MaxBytes:      int(reqPartition.PartitionMaxBytes),
		ReadCommitted: f.body.IsolationLevel == readCommitted,
		AllowFiles:    f.request.canSendFiles,

		SkipsDownloads: true,
	})
	f.partitions = append(f.partitions, respPartition)
	f.topics = append(f.topics, t)
	f.epochs = append(f.epochs, reqPartition.CurrentLeaderEpoch)
}

// drainedQueue returns the queue of a partition that is closed for reading, if the client has read all of it. Such a
// client needs no error: it drops the partition when it next loads the topic's metadata, or goes on fetching nothing.
func (f *fetchRequest) drainedQueue(t *topic.Topic, reqPartition *kmsg.FetchRequestTopicPartition) (queue.ID, bool) {
	q, ok := t.QueueEvenIfClosed(reqPartition.Partition)
	if !ok {
		return 0, false
	}
	bounds, err := f.server.store.Bounds(q)
	return q, err == nil && reqPartition.FetchOffset == bounds.HighWatermark
}

// refuse fills in an error for one partition.
func (f *fetchRequest) refuse(respPartition *kmsg.FetchResponseTopicPartition, code int16) {
	respPartition.ErrorCode = code
	f.hasError = true
}

// refuseWrongEpochs removes partitions from those to read if their leader epoch is not the one that the client knows
// (KIP-320).
func (f *fetchRequest) refuseWrongEpochs() {
	if f.body.Version < 9 {
		return
	}

	kept := 0
	for i, cursor := range f.cursors {
		if code := f.checkEpoch(cursor.Queue, f.epochs[i]); code != noError {
			f.refuse(f.partitions[i], code)
			continue
		}
		f.cursors[kept], f.partitions[kept], f.epochs[kept] = cursor, f.partitions[i], f.epochs[i]
		f.topics[kept] = f.topics[i]
		kept++
	}
	f.cursors, f.partitions, f.epochs = f.cursors[:kept], f.partitions[:kept], f.epochs[:kept]
	f.topics = f.topics[:kept]
}

func (f *fetchRequest) checkEpoch(q queue.ID, clientEpoch int32) int16 {
	if clientEpoch < 0 {
		return noError
	}
	bounds, err := f.server.store.Bounds(q)
	if err != nil {
		return noError // reading returns the error
	}
	return compareEpochs(clientEpoch, bounds.LeaderEpoch)
}

// compareEpochs returns an error code if the leader epoch that a client knows is not that of the partition.
func compareEpochs(client, current int32) int16 {
	switch {
	case client < 0 || client == current:
		return noError
	case client < current:
		return kerr.FencedLeaderEpoch.Code
	}
	return kerr.UnknownLeaderEpoch.Code
}

// read reads the partitions and fills in the response. If there is not enough to read, it waits and reads again.
func (f *fetchRequest) read() {
	maxWait := time.Duration(max(f.body.MaxWaitMillis, 0)) * time.Millisecond
	waiting, stopWaiting := context.WithDeadline(f.request.ctx, f.request.startedAt.Add(maxWait))
	defer stopWaiting()
	defer f.request.onMemoryShortage(stopWaiting)()
	f.request.conn.lastFetcher.Store(f.request.session)
	if f.request.conn.skipsNextWait.Swap(false) {
		stopWaiting()
	}

	minBytes := int(f.body.MinBytes)
	hasWaited, isTimeUp := false, false
	for {
		result, ok := f.readOnce()
		if ok && result.isHeldBack {
			result.release()
			f.turn.await(waiting, f.request)
			result, ok = f.readOnce()
		}
		if !ok {
			f.turn.release()
			return
		}

		// What fits into one response can be less than minBytes. In that case waiting has ended because there is enough
		// to read, but readOnce does not return all of it.
		isEnough := result.bytes >= minBytes || hasWaited && result.bytes > 0
		hasError := f.hasError || result.hasError
		if isEnough || hasError || isTimeUp || waiting.Err() != nil {
			f.fill(result.Result)
			f.release = func() {
				result.release()
				f.turn.release()
			}
			return
		}

		result.release()
		f.turn.release()
		// Wait returns an error if waiting has to end or the store was closed. In both cases, read once more and
		// answer.
		isTimeUp = f.server.store.Wait(waiting, max(minBytes, 1), f.cursors...) != nil
		hasWaited = true
	}
}

// EndLocalFetch ends the waiting of a Fetch from a client in this process. If none waits, one may be on its way, so the
// client's next Fetch does not wait.
func (s *Server) EndLocalFetch(clientID string) {
	for _, c := range s.conns.List() {
		if fetcher := c.lastFetcher.Load(); fetcher == nil || fetcher.clientID != clientID || c.ticket != nil {
			continue
		}

		c.skipsNextWait.Store(true)
		if stopWaiting := c.waitingFetch.Load(); stopWaiting != nil {
			c.skipsNextWait.Store(false)
			(*stopWaiting)()
		}
	}
}

// fetchResult is what was read for a Fetch.
type fetchResult struct {
	*store.Result
	budget     *fetchBudget
	bytes      int // size of all record batches
	inMemory   int // the part of them that is in memory, and not in files
	hasError   bool
	isHeldBack bool // a large batch was left out
}

// release frees the memory of the record batches.
func (r fetchResult) release() {
	r.Release()
	r.budget.release(r.inMemory)
}

// readOnce reads what there is now, which may be nothing. If the store fails, it fills in the error and returns false.
func (f *fetchRequest) readOnce() (fetchResult, bool) {
	maxBytes := f.server.config.MaxFetchBytes
	if f.body.MaxBytes > 0 {
		maxBytes = min(maxBytes, int(f.body.MaxBytes))
	}
	budget := &f.server.fetchBudget
	reserved := budget.reserve(maxBytes)
	maxFirstBatch := f.turn.maxFirstBatch(budget, reserved)
	for i := range f.cursors {
		f.cursors[i].MaxFirstBatch = maxFirstBatch
	}

	// The request's context ends when the server stops taking requests. Those that were begun still get a response.
	ctx := context.WithoutCancel(f.request.ctx)
	stored, err := f.server.store.Read(ctx, reserved, f.cursors...)
	if err != nil {
		budget.release(reserved)
		for _, respPartition := range f.partitions {
			f.refuse(respPartition, errorCode(err))
		}
		return fetchResult{}, false
	}

	result := fetchResult{Result: stored, budget: budget}
	for i := range stored.Parts {
		total, inMemory := stored.Parts[i].Size()
		result.bytes += total
		result.inMemory += inMemory
		result.isHeldBack = result.isHeldBack || stored.Parts[i].IsHeldBack
		result.hasError = result.hasError || stored.Parts[i].Err != nil
	}
	budget.adjust(reserved, result.inMemory)
	return result, true
}

// fill fills in the response with what was read. It leaves out topics whose ACL was removed while the request waited.
// That is checked after reading, so the client gets no record that was produced after the removal.
func (f *fetchRequest) fill(result *store.Result) {
	isAllowed := false
	for i := range result.Parts {
		part, respPartition := &result.Parts[i], f.partitions[i]
		if i == 0 || f.topics[i] != f.topics[i-1] {
			isAllowed = f.request.isStillAllowed(access.Read, access.Topic, f.topics[i].Name)
		}
		if !isAllowed {
			f.refuse(respPartition, kerr.TopicAuthorizationFailed.Code)
			continue
		}

		if part.Err != nil {
			respPartition.ErrorCode = errorCode(part.Err)
			wasDeleted := respPartition.ErrorCode == kerr.UnknownTopicOrPartition.Code // while the request waited
			if wasDeleted && f.body.Version >= 13 {
				respPartition.ErrorCode = kerr.UnknownTopicID.Code
			}
			continue
		}

		respPartition.HighWatermark = part.HighWatermark
		respPartition.LastStableOffset = part.LastStable
		respPartition.LogStartOffset = part.LogStart
		if part.Batches != nil {
			respPartition.RecordBatches = part.Batches
		}
		size, _ := part.Size()
		if size > 0 {
			f.server.metrics.traffic.of(f.topics[i].Name).fetchedBytes.Add(int64(size))
		}
		if part.Pieces != nil {
			f.recordBatches = append(f.recordBatches, partitionBatches{respPartition, part.Pieces, size})
		}
		respPartition.AbortedTransactions = appendAborted(respPartition.AbortedTransactions, part.Aborted)
	}
}

// appendAborted appends aborted transactions in the order of their first offsets.
func appendAborted(
	list []kmsg.FetchResponseTopicPartitionAbortedTransaction, aborted []store.AbortedTransaction,
) []kmsg.FetchResponseTopicPartitionAbortedTransaction {
	for _, a := range aborted {
		t := kmsg.NewFetchResponseTopicPartitionAbortedTransaction()
		t.ProducerID, t.FirstOffset = a.ProducerID, a.FirstOffset
		list = append(list, t)
	}
	slices.SortFunc(list, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	return list
}
