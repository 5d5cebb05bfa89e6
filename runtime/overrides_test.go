package runtime

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestOverridePolicies(t *testing.T) {
	cfg := map[string]string{
		"producer.override.acks":             "1",
		"consumer.override.sasl.jaas.config": "x",
		"consumer.override.group.id":         "g",
		"admin.override.retries":             "1",
		"acks":                               "1",
	}
	const javaPackage = "org.apache.kafka.connect.connector.policy."

	for _, c := range []struct {
		class   string
		refused []string
	}{
		{class: ""},
		{class: "All"},
		{class: javaPackage + "AllConnectorClientConfigOverridePolicy"},
		{
			class: "None",
			refused: []string{
				"admin.override.retries", "consumer.override.group.id", "consumer.override.sasl.jaas.config", "producer.override.acks",
			},
		},
		{
			class:   "Principal",
			refused: []string{"admin.override.retries", "consumer.override.group.id", "producer.override.acks"},
		},
		{
			class:   javaPackage + "PrincipalConnectorClientConfigOverridePolicy",
			refused: []string{"admin.override.retries", "consumer.override.group.id", "producer.override.acks"},
		},
		{
			class:   "Allowlist",
			refused: []string{"admin.override.retries", "consumer.override.sasl.jaas.config"},
		},
	} {
		t.Run(c.class, func(t *testing.T) {
			policy, err := NewOverridePolicy(c.class, []string{"acks", "group.id"})
			if err != nil {
				t.Fatal(err)
			}

			if d := cmp.Diff(c.refused, slices.Sorted(maps.Keys(policy.refused(cfg)))); d != "" {
				t.Error(d)
			}
			if err := policy.check(cfg); (err != nil) != (len(c.refused) > 0) {
				t.Errorf("check returns %v", err)
			}
		})
	}
}

func TestRefusedOverrideNamesThePolicy(t *testing.T) {
	policy, err := NewOverridePolicy("None", nil)
	if err != nil {
		t.Fatal(err)
	}

	got := policy.refused(map[string]string{"producer.override.acks": "1"})["producer.override.acks"]
	if want := "The 'None' policy does not allow 'acks' to be overridden in the connector configuration."; got.Error() != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnknownOverridePolicyIsRefused(t *testing.T) {
	_, err := NewOverridePolicy("com.example.Mine", nil)
	if err == nil || !strings.Contains(err.Error(), "connector.client.config.override.policy") {
		t.Errorf("got %v", err)
	}
}

func TestConsumerGroupOfTheWorkerCountsUnlessItIsOverridden(t *testing.T) {
	r := &Runtime{cfg: Config{Defaults: map[string]string{"consumer.group.id": "shared"}}}

	for want, cfg := range map[string]map[string]string{"shared": nil, "own": {consumerGroupKey: "own"}} {
		if got := r.consumerGroup("c", cfg); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
