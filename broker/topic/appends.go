package topic

import (
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/store"
)

// maxEntriesPerAppend is how many entries of several topics are appended together. The entries that create or alter one
// topic always stay together, even if they are more. The log refuses append groups of more than a quarter of a segment.
const maxEntriesPerAppend = 4096

// topicAppends appends the entries of many topics. Those of one topic stay in one append. It makes all appends before
// it waits for the first one, so that the log can make several of them durable with one fsync.
type topicAppends struct {
	store   Store
	pending []pendingTopics

	// The next append: its entries, and the numbers of the topics to which they belong.
	entries []store.Entry
	topics  []int
}

// pendingTopics is an append that may not be durable yet, and the numbers of the topics whose entries it has.
type pendingTopics struct {
	append *store.PendingAppend
	topics []int
}

// add adds the entries of one topic. The caller chooses the topic's number, which wait passes on.
func (a *topicAppends) add(topic int, entries []store.Entry) {
	if len(a.entries) > 0 && len(a.entries)+len(entries) > maxEntriesPerAppend {
		a.flush()
	}
	a.entries = append(a.entries, entries...)
	a.topics = append(a.topics, topic)
}

func (a *topicAppends) flush() {
	if len(a.entries) == 0 {
		return
	}
	a.pending = append(a.pending, pendingTopics{a.store.Append(store.Durable, a.entries...), a.topics})
	a.entries, a.topics = nil, nil
}

// wait appends the last entries, waits until all appends are done, and calls f for each topic with its error, nil if
// the entries are durable. It has no context: even if the client has gone, the registry must know the outcome of this
// change before it can check the next one.
func (a *topicAppends) wait(f func(topic int, err error)) {
	a.flush()
	for _, p := range a.pending {
		<-p.append.Done()
		for _, topic := range p.topics {
			f(topic, p.append.Err())
		}
	}
}

// appendAndWait appends entries together, and waits until they are durable. Like topicAppends.wait, it has no context.
func (r *Registry) appendAndWait(entries []store.Entry) error {
	pending := r.store.Append(store.Durable, entries...)
	return pending.Wait()
}

func recordEntry(r *Record) store.Entry {
	return store.Entry{Kind: commitlog.KindTopic, Payload: r.encode()}
}
