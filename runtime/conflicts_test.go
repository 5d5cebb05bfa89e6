package runtime

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestSharedTopicPrefixIsAWarning(t *testing.T) {
	others := map[string]map[string]string{"a": {}, "b": {"topic.prefix": "shop"}}

	for prefix, isShared := range map[string]bool{"": false, "crm": false, "shop": true} {
		v := &Validation{Class: &plugins.ConnectorClass{}}
		v.AddConflicts(map[string]string{"topic.prefix": prefix}, others)

		if got := strings.Join(v.Warnings(), ""); strings.Contains(got, "has the same topic.prefix") != isShared {
			t.Errorf("prefix %q: the warnings are %q", prefix, got)
		}
	}
}

func TestSharedReplicaIDIsAWarningOnTheSameServer(t *testing.T) {
	others := map[string]map[string]string{
		"a": configOf("database.hostname=db database.server.id=7"),
		"b": configOf("database.hostname=db database.server.id=0"),
	}

	for cfg, isShared := range map[string]bool{
		"database.hostname=db database.server.id=7":    true,
		"database.hostname=db database.server.id=0":    false,
		"database.hostname=other database.server.id=7": false,
	} {
		v := &Validation{Class: &plugins.ConnectorClass{}}
		v.AddConflicts(configOf(cfg), others)

		if got := v.Warnings(); len(got) > 0 != isShared {
			t.Errorf("%s: the warnings are %q", cfg, got)
		}
	}
}

func TestOldNamesOfKeysConflictWithTheNewOnes(t *testing.T) {
	for key, oldName := range map[string]string{
		"topic.prefix":                        "database.server.name",
		"schema.history.internal.kafka.topic": "database.history.kafka.topic",
	} {
		v := &Validation{Class: &plugins.ConnectorClass{}}
		v.AddConflicts(map[string]string{oldName: "shop"}, map[string]map[string]string{"b": {key: "shop"}})

		if len(v.Warnings()) != 1 {
			t.Errorf("%s: the warnings are %q", oldName, v.Warnings())
		}
	}
}

func TestASinkIsWarnedOfASchemaHistoryAmongItsTopics(t *testing.T) {
	others := map[string]map[string]string{"source": {"topic.prefix": "shop"}}

	for pattern, readsHistory := range map[string]bool{`shop.*`: true, `shop\.[^.]+\..+`: false} {
		v := &Validation{Class: &plugins.ConnectorClass{}}
		v.Class.Sink = true
		v.AddConflicts(map[string]string{"topics.regex": pattern}, others)

		if got := v.Warnings(); len(got) > 0 != readsHistory {
			t.Errorf("%s: the warnings are %q", pattern, got)
		}
	}
}

func TestOnlyTrustedSinksMakeALoopOfDeadLetters(t *testing.T) {
	const tolerant = " errors.tolerance=all errors.deadletterqueue.topic.name="

	for owner, isRefused := range map[string]bool{"": true, "penstock.owner=user=ann": true, "penstock.owner=user=eve": false} {
		v := &Validation{Class: &plugins.ConnectorClass{}}
		v.Class.Sink = true
		others := map[string]map[string]string{"other": configOf(owner + " topics.regex=.*-dlq" + tolerant + "orders")}

		v.AddConflicts(configOf("penstock.owner=user=ann topics=orders"+tolerant+"orders-dlq"), others)

		if got := v.Errors(); len(got) > 0 != isRefused {
			t.Errorf("%s: the errors are %q", owner, got)
		}
	}
}

func TestASharedConsumerGroupIsAWarning(t *testing.T) {
	const group = " consumer.override.group.id="
	others := map[string]map[string]string{
		"a":      configOf("name=a topics=t"),
		"b":      configOf("name=b topics=t" + group + "team"),
		"c":      configOf("name=c topics=t" + group + "connect-taken"),
		"source": configOf("name=source" + group + "unused"),
	}

	for cfg, isShared := range map[string]bool{
		"name=new":                       false,
		"name=taken":                     true,
		"name=new" + group + "team":      true,
		"name=new" + group + "connect-a": true,
		"name=new" + group + "connect-b": false,
		"name=new" + group + "unused":    false,
		"name=new consumer.override.bootstrap.servers=far:9092" + group + "team": false,
	} {
		v := &Validation{Class: &plugins.ConnectorClass{}}
		v.Class.Sink = true
		v.AddConflicts(configOf(cfg+" topics=t"), others)

		if got := v.Warnings(); len(got) > 0 != isShared {
			t.Errorf("%s: the warnings are %q", cfg, got)
		}
	}
}

func TestAResourceThatAPluginDeclaresIsNotShared(t *testing.T) {
	class := &plugins.ConnectorClass{}
	class.Capabilities = &connectapi.Capabilities{Resources: []connectapi.Resource{{
		Kind:    "replication slot",
		Setting: "cursor",
		Name:    connectapi.Derived{"{cursor}"},
		Server:  connectapi.Derived{"{host}:5432"},
		Harm:    "cursor, {}",
	}}}
	others := map[string]map[string]string{"b": configOf("database.hostname=db database.dbname=shop slot.name=one")}

	for cfg, want := range map[string]string{
		"host=DB cursor=one":  "connector b has the same cursor, one",
		"host=db cursor=two":  "",
		"host=far cursor=one": "",
	} {
		v := &Validation{Class: class}
		v.AddConflicts(configOf(cfg), others)

		if got := strings.Join(v.Warnings(), ""); got != want {
			t.Errorf("%s: the warnings are %q", cfg, got)
		}
	}
}
