package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/brokerinfo/topicwatch"
	"github.com/penstockio/penstock/internal/kafkaclient"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/budget"
)

// A broker lists all topics only with all their partitions. With a million partitions, that answer takes hundreds of
// megabytes while it is decoded. So the tasks of a worker do not ask for it themselves. They share one list of names for each
// cluster and login (I4).

// listingPauseFactor is how many times its own duration a listing is followed by a pause, up to maxListingPause.
const (
	listingPauseFactor = 20
	maxListingPause    = 10 * time.Second
)

// Listing holds the names of a cluster's topics at one time, without the broker's own. Nobody may change it.
type Listing struct {
	Names   []string  // sorted
	Version int       // changes when the names do
	Time    time.Time // when the cluster was asked

	memory int64 // about how many bytes the names take
	err    error

	brokerVersion uint64 // see topicwatch.Watcher; 0 without one
}

// TopicList is the access of one task to a shared list of topics. It is safe for concurrent use.
type TopicList struct {
	lists   *topicLists
	shared  *sharedList
	account *budget.Account // nil unless the list exists only for its owner
	charged atomic.Int64
}

// topicLists holds the lists that are in use.
type topicLists struct {
	mu    sync.Mutex
	byKey map[listKey]*sharedList

	ownerTurns wait.Mutexes // an owner with many logins gets one listing at a time
}

type listKey struct {
	owner    string // "" if the overrides are empty
	settings string // the overrides that choose the cluster and the login
}

type sharedList struct {
	key     listKey
	client  *kgo.Client
	watcher topicwatch.Watcher // may be nil
	users   int                // protected by topicLists.mu

	latest    atomic.Pointer[Listing]
	listing   wait.Mutex // is held while the cluster is asked
	pauseEnds time.Time  // protected by listing
}

// OpenTopicList returns the list of the topics that consumers with these overrides see. The caller closes it.
func (c *Clients) OpenTopicList(overrides map[string]string) (*TopicList, error) {
	login := map[string]string{}
	for _, key := range append([]string{"bootstrap.servers"}, kafkaclient.SecurityKeys...) {
		if value, isSet := overrides[key]; isSet {
			login[key] = value
		}
	}
	list, key := &TopicList{lists: c.topicLists}, listKey{}
	if len(login) > 0 {
		list.account, key = c.account, listKey{owner: c.owner, settings: fmt.Sprintf("%q", login)}
	}

	c.topicLists.mu.Lock()
	defer c.topicLists.mu.Unlock()

	if list.shared = c.topicLists.byKey[key]; list.shared == nil {
		client, err := c.OwnedBy(key.owner).ChargedTo(nil).ConsumerCluster("topic-list", login)
		if err != nil {
			return nil, err
		}
		list.shared = &sharedList{key: key, client: client, listing: wait.NewMutex()}
		list.shared.latest.Store(&Listing{})
		if len(login) == 0 { // what another login sees also depends on its ACLs
			list.shared.watcher = c.OfConsumers(nil).Watcher()
		}
		c.topicLists.byKey[key] = list.shared
	}
	list.shared.users++
	return list, nil
}

// Close ends the use of the list.
func (l *TopicList) Close() {
	l.account.Add(budget.Tasks, -int(l.charged.Swap(0)))

	l.lists.mu.Lock()
	l.shared.users--
	isLast := l.shared.users == 0
	if isLast {
		delete(l.lists.byKey, l.shared.key)
	}
	l.lists.mu.Unlock()

	if isLast {
		l.shared.client.Close()
	}
}

// Since returns a listing that is no older than a time. It asks the cluster only if nobody else has since then.
func (l *TopicList) Since(ctx context.Context, since time.Time) (*Listing, error) {
	listing := l.shared.latest.Load()
	if listing.Time.Before(since) {
		var err error
		if listing, err = l.refresh(ctx, since); err != nil {
			return nil, err
		}
	}
	if listing.err != nil {
		return nil, fmt.Errorf("listing topics: %w", listing.err)
	}

	l.account.Add(budget.Tasks, int(listing.memory-l.charged.Swap(listing.memory)))
	return listing, nil
}

// refresh returns a new listing. It returns an error only if ctx ends. Other failures are in the listing, so that
// those who wait for it don't all try again.
func (l *TopicList) refresh(ctx context.Context, since time.Time) (*Listing, error) {
	shared := l.shared
	if err := shared.listing.Lock(ctx); err != nil {
		return nil, err
	}
	defer shared.listing.Unlock()

	previous := shared.latest.Load()
	if !previous.Time.Before(since) {
		return previous, nil
	}
	if now := time.Now(); shared.isCurrent(previous) {
		renewed := *previous
		renewed.Time = now
		shared.latest.Store(&renewed)
		return &renewed, nil
	}
	if !wait.Sleep(ctx, time.Until(shared.pauseEnds)) {
		return nil, ctx.Err()
	}

	next := &Listing{Names: previous.Names, Version: previous.Version, Time: time.Now()}
	if shared.watcher != nil {
		next.brokerVersion = shared.watcher.Version()
	}
	names, err := l.askCluster(ctx)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if next.err = err; err == nil && !slices.Equal(names, previous.Names) {
		next.Names, next.Version = names, previous.Version+1
	}
	next.memory = namesMemory(next.Names)
	shared.latest.Store(next)
	return next, nil
}

// isCurrent reports whether the bundled broker still has the topics of a listing.
func (s *sharedList) isCurrent(listing *Listing) bool {
	return listing.err == nil && listing.brokerVersion != 0 && listing.brokerVersion == s.watcher.Version()
}

// askCluster returns the sorted names. It goes to a broker directly, since the client would keep the whole answer otherwise.
func (l *TopicList) askCluster(ctx context.Context) ([]string, error) {
	client := l.shared.client
	onlyBrokers := kmsg.NewPtrMetadataRequest()
	onlyBrokers.Topics = []kmsg.MetadataRequestTopic{}
	cluster, err := onlyBrokers.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if len(cluster.Brokers) == 0 {
		return nil, errors.New("the cluster names no broker")
	}
	broker := slices.MinFunc(cluster.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return int(a.NodeID - b.NodeID) })

	if owner := l.shared.key.owner; owner != "" {
		if err := l.lists.ownerTurns.Lock(ctx, owner); err != nil {
			return nil, err
		}
		defer l.lists.ownerTurns.Unlock(owner)
	}

	start := time.Now()
	answer, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.Broker(int(broker.NodeID)))
	if err != nil {
		return nil, err
	}
	l.shared.pauseEnds = time.Now().Add(min(listingPauseFactor*time.Since(start), maxListingPause))

	names := make([]string, 0, len(answer.Topics))
	for _, topic := range answer.Topics {
		if topic.Topic != nil && !topic.IsInternal {
			names = append(names, *topic.Topic)
		}
	}
	slices.Sort(names)
	return names, nil
}

func namesMemory(names []string) (bytes int64) {
	const perName = 32

	for _, name := range names {
		bytes += perName + int64(len(name))
	}
	return bytes
}
