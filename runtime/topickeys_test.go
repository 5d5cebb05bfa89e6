package runtime

import (
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/runtime/policy"
)

func TestTopicSettingsAreThoseOfTheBundledBroker(t *testing.T) {
	var want []string
	for _, key := range topic.Keys {
		want = append(want, key.Name)
	}
	if !slices.Equal(topicSettings, want) {
		t.Errorf("validation knows %v, and the broker %v", topicSettings, want)
	}
}

func TestMisspelledKeyOfATopicGroupIsFound(t *testing.T) {
	cfg := map[string]string{"topic.creation.groups": "big, big.old"}
	for name, want := range map[string]string{
		"topic.creation.big.old.include": "",
		"topic.creation.big.inclde":      "did you mean topic.creation.big.include?",
		"topic.creation.big.old.colour":  "creating a topic may fail",
	} {
		if key, isUnknown := unknownTopicKey(name, cfg); isUnknown != (want != "") || !strings.HasSuffix(key.Text, want) {
			t.Errorf("%s: got %q, want %q", name, key.Text, want)
		}
	}
}

func TestReplicasAreOnlyAWarningOnTheBundledBroker(t *testing.T) {
	bundled := Config{TopicCreation: true, HasBundledBroker: true}
	for name, test := range map[string]struct {
		worker            Config
		replicas, servers string
		want              int
	}{
		"bundled broker":    {worker: bundled, replicas: "3", want: 3},
		"one replica":       {worker: bundled, replicas: "1"},
		"another cluster":   {worker: bundled, replicas: "3", servers: "kafka:9092"},
		"Kafka":             {worker: Config{TopicCreation: true}, replicas: "3"},
		"no topic creation": {replicas: "3", want: 2},
	} {
		unmet := (&validator{environment: &environment{cfg: test.worker}}).unmetTopicKeys(map[string]string{
			"topic.creation.default.replication.factor":  test.replicas,
			"topic.creation.default.min.insync.replicas": test.replicas,
			policy.DeadLetterReplicasKey:                 test.replicas,
			"producer.override.bootstrap.servers":        test.servers,
		})

		if len(unmet) != test.want {
			t.Errorf("%s: got %v, want %d warnings", name, unmet, test.want)
		}
	}
}

func TestTopicSettingsThatTheBundledBrokerOnlyStoresAreNamed(t *testing.T) {
	isOnlyStored := func(name string) bool { return name != "retention.ms" }
	r := &validator{environment: &environment{cfg: Config{TopicCreation: true, HasBundledBroker: true, IsTopicSettingOnlyStored: isOnlyStored}}}

	for settings, want := range map[string]int{
		"retention.ms=1":            0,
		"segment.ms=1":              1,
		"compression.type=zstd":     1,
		"compression.type=producer": 0,
		"compression.type=zstd producer.override.compression.type=zstd": 0,
	} {
		if unmet := r.unmetTopicKeys(configOf("topic.creation.default." + settings)); len(unmet) != want {
			t.Errorf("%s: got %v, want %d warnings", settings, unmet, want)
		}
	}
}
