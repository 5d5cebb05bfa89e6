package kafka

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// newStrictCluster returns clients of a cluster that has the topic "existing", and that denies CreateTopics and
// DescribeConfigs.
func newStrictCluster(t *testing.T, opts ...kfake.Opt) (*Clients, *kgo.Client) {
	t.Helper()
	cluster, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1), kfake.SeedTopics(1, "existing"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)

	denied := kerr.TopicAuthorizationFailed.Code
	cluster.ControlKey(kmsg.CreateTopics.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: req.(*kmsg.CreateTopicsRequest).Topics[0].Topic, ErrorCode: denied}}
		return resp, nil, true
	})
	cluster.ControlKey(kmsg.DescribeConfigs.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
		resp.Resources = []kmsg.DescribeConfigsResponseResource{{ErrorCode: denied}}
		return resp, nil, true
	})

	clients, err := New(Config{Bootstrap: cluster.ListenAddrs()}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	client, err := clients.Raw("test")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return clients, client
}

func TestExistingTopicNeedsNoACLToCreateIt(t *testing.T) {
	_, client := newStrictCluster(t)

	replication, err := EnsureTopic(t.Context(), kadm.NewClient(client), TopicSpec{Name: "existing"})

	if err != nil || replication != 0 {
		t.Errorf("got the replication factor %d, %v", replication, err)
	}
}

func TestErrorForATopicThatMayNotBeCreatedSaysHowToCreateIt(t *testing.T) {
	_, client := newStrictCluster(t)
	spec := TopicSpec{Name: "new", Partitions: 5, Replication: 2, Settings: map[string]string{"cleanup.policy": "compact"}}

	_, err := EnsureTopic(t.Context(), kadm.NewClient(client), spec)

	for _, want := range []string{"ACL Create", "--topic new --partitions 5 --replication-factor 2 --config cleanup.policy=compact"} {
		if !IsDenied(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTopicIsCreatedOnUseAlthoughItsSettingsAreDenied(t *testing.T) {
	_, client := newStrictCluster(t, kfake.AllowAutoTopicCreation())

	if _, err := FindOrCreateTopic(t.Context(), client, "new"); err != nil {
		t.Fatal(err)
	}

	if isMissing, err := IsTopicMissing(t.Context(), client, "new"); isMissing || err != nil {
		t.Errorf("the topic is missing: %v, %v", isMissing, err)
	}
}

func TestMaxRequestSizeReplacesTheLimitOfATopicWhoseSettingsAreDenied(t *testing.T) {
	clients, client := newStrictCluster(t)
	rules, err := FindOrCreateTopic(t.Context(), client, "existing")
	if err != nil {
		t.Fatal(err)
	}

	for want, overrides := range map[int]map[string]string{
		defaultMaxMessageBytes: nil,
		5_000_000:              {maxRequestSizeKey: "5000000"},
	} {
		limits, err := clients.BatchLimits(overrides)
		if err != nil {
			t.Fatal(err)
		}
		if limits.SetRules("existing", rules); limits.Of("existing") != want {
			t.Errorf("with %v the limit is %d, want %d", overrides, limits.Of("existing"), want)
		}
	}
}
