package runtime

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestTopicCreationGroups(t *testing.T) {
	cfg := map[string]string{
		"topic.creation.groups":                     "big",
		"topic.creation.big.include":                "big-.*",
		"topic.creation.big.exclude":                "big-no",
		"topic.creation.big.partitions":             "7",
		"topic.creation.big.retention.ms":           "5",
		"topic.creation.default.partitions":         "2",
		"topic.creation.default.replication.factor": "1",
	}
	groups, err := parseTopicGroups(cfg)
	if err != nil {
		t.Fatal(err)
	}

	for topic, wantPartitions := range map[string]int32{"big-one": 7, "big-no": 2, "other": 2} {
		spec, err := groups.specOf(topic, time.Now().Add(time.Hour))
		if err != nil || spec.Partitions != wantPartitions || spec.Replication != 1 {
			t.Errorf("%s is created as %+v", topic, spec)
		}
	}

	if _, err := groups.specOf("big-one", time.Time{}); !errors.Is(err, errSlowPatterns) {
		t.Errorf("after the deadline: %v", err)
	}
}

func TestTopicCreationNeedsDefaults(t *testing.T) {
	cfg := map[string]string{"topic.creation.default.replication.factor": "1"}

	_, err := parseTopicGroups(cfg)
	if wrong, _ := errors.AsType[*topicKeyError](err); wrong == nil || wrong.key != "topic.creation.default.partitions" {
		t.Errorf("got %v", err)
	}
}

func TestTheWorkersKeyForTopicCreationNeedsNoDefaults(t *testing.T) {
	if groups, err := parseTopicGroups(map[string]string{"topic.creation.enable": "true"}); groups != nil || err != nil {
		t.Errorf("got %v, %v", groups, err)
	}
}

func TestTopicCreationRefusesNumbersThatDoNotFit(t *testing.T) {
	for key, value := range map[string]string{
		"topic.creation.default.partitions":         "4294967297", // 1<<32 + 1
		"topic.creation.default.replication.factor": "65537",      // 1<<16 + 1
	} {
		cfg := map[string]string{
			"topic.creation.default.partitions":         "1",
			"topic.creation.default.replication.factor": "1",
		}
		cfg[key] = value

		_, err := parseTopicGroups(cfg)
		if err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s=%s: got %v", key, value, err)
		}
	}
}

// TestTopicsAreCreatedWithAdminOverrides overrides a setting with a value that is refused when a client gets it.
func TestTopicsAreCreatedWithAdminOverrides(t *testing.T) {
	r := newTestRuntime(t)
	builder := &taskBuilder{
		rt:              r.supervisor,
		connector:       "src",
		task:            &task{},
		connectorConfig: map[string]string{"admin.override.request.timeout.ms": "soon"},
	}
	defer builder.close()

	_, err := builder.newSourceTopics(nil)
	if err == nil || !strings.Contains(err.Error(), "request.timeout.ms") {
		t.Errorf("got %v", err)
	}
}

func TestTopicGroupsAndTheirPatternsAreBounded(t *testing.T) {
	for groups, patterns := range map[int]int{101: 1, 3: 1000} {
		_, err := parseTopicGroups(map[string]string{
			"topic.creation.default.partitions":         "1",
			"topic.creation.default.replication.factor": "1",
			"topic.creation.groups":                     strings.Repeat("a,", groups),
			"topic.creation.a.include":                  strings.Repeat("a,", patterns),
		})
		if err == nil || !strings.Contains(err.Error(), "can have 100 groups") {
			t.Errorf("%d groups with %d patterns each: %v", groups, patterns, err)
		}
	}
}

func TestATopicGroupCannotBeNamedTwice(t *testing.T) {
	_, err := parseTopicGroups(map[string]string{
		"topic.creation.default.partitions":         "1",
		"topic.creation.default.replication.factor": "1",
		"topic.creation.groups":                     "a,b,a",
	})

	if err == nil || !strings.Contains(err.Error(), "Duplicate alias provided: a") {
		t.Errorf("got %v", err)
	}
}

func TestATopicGroupThatIncludesNoTopicIsNamed(t *testing.T) {
	groups, err := parseTopicGroups(configOf("topic.creation.default.partitions=1 topic.creation.default.replication.factor=1 " +
		"topic.creation.groups=big topic.creation.big.include=db.people"))
	if err != nil {
		t.Fatal(err)
	}

	var warnings []string
	for _, topic := range []string{"shop.db.people", "db.people"} {
		_, _ = groups.specOf(topic, time.Now().Add(time.Hour))
		warnings = append(warnings, groups.warning())
	}

	if !strings.HasPrefix(warnings[0], "topic.creation.big.include has matched no topic") || warnings[1] != "" {
		t.Errorf("the warnings are %q", warnings)
	}
}
