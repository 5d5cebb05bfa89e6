package kafka_test

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka"
)

func openTopicList(t *testing.T, clients *kafka.Clients, overrides map[string]string) *kafka.TopicList {
	t.Helper()
	list, err := clients.OpenTopicList(overrides)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(list.Close)
	return list
}

func TestTasksShareOneListingOfTopics(t *testing.T) {
	cluster, clients := kafkatest.NewCluster(t, kfake.SeedTopics(1, "b", "a"))
	var listings atomic.Int32
	cluster.ControlKey(kmsg.Metadata.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if request.(*kmsg.MetadataRequest).Topics == nil {
			listings.Add(1)
		}
		return nil, nil, false
	})
	start := time.Now()

	var tasks sync.WaitGroup
	for _, owner := range slices.Repeat([]string{"", "ann", "bob"}, 10) {
		list := openTopicList(t, clients.OwnedBy(owner), map[string]string{"max.poll.records": "5"})
		tasks.Go(func() {
			if listing, err := list.Since(t.Context(), start); err != nil || !slices.Equal(listing.Names, []string{"a", "b"}) {
				t.Errorf("got %v, %v", listing, err)
			}
		})
	}
	tasks.Wait()

	if n := listings.Load(); n != 1 {
		t.Errorf("30 tasks have listed the topics %d times", n)
	}
}

func TestVersionOfAListingChangesWithItsNames(t *testing.T) {
	_, clients := kafkatest.NewCluster(t, kfake.SeedTopics(1, "a"))
	admin, err := clients.Admin("test", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	list := openTopicList(t, clients, nil)
	now := func() *kafka.Listing {
		listing, err := list.Since(t.Context(), time.Now())
		if err != nil {
			t.Fatal(err)
		}
		return listing
	}

	first, same := now(), now()
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "b"); err != nil {
		t.Fatal(err)
	}
	changed := now()

	if same.Version != first.Version || changed.Version == first.Version || len(changed.Names) != 2 {
		t.Errorf("the listings are %v, %v and %v", first, same, changed)
	}
}

func TestAnotherClusterHasItsOwnListOfTopics(t *testing.T) {
	_, clients := kafkatest.NewCluster(t, kfake.SeedTopics(1, "here"))
	other, _ := kafkatest.NewCluster(t, kfake.SeedTopics(1, "there"))
	start := time.Now()

	for want, overrides := range map[string]map[string]string{"here": nil, "there": {"bootstrap.servers": other.ListenAddrs()[0]}} {
		listing, err := openTopicList(t, clients, overrides).Since(t.Context(), start)

		if err != nil || !slices.Equal(listing.Names, []string{want}) {
			t.Errorf("got %v, %v, want the topic %s", listing, err, want)
		}
	}
}
