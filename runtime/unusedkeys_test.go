package runtime

import (
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/runtime/plugins"
)

func TestUnusedKeys(t *testing.T) {
	definition, err := connectapi.NewConfigDef(
		connectapi.ConfigKey{Name: "table.include.list", SelectsData: true},
		connectapi.ConfigKey{Name: "connect.timeout.ms"},
	)
	if err != nil {
		t.Fatal(err)
	}
	class := &plugins.ConnectorClass{Description: host.Description{
		Config: definition,
		Info: connectapi.Info{OtherKeys: []connectapi.OtherKey{
			{Pattern: `column\.truncate\..*`, Refused: "not supported yet"},
			{Pattern: `poll\.interval\.ms`, Ignored: "nothing is polled"},
			{Pattern: `(`, Refused: "no pattern"},
		}},
	}}

	for _, c := range []struct {
		key       string
		isRefused bool
		text      string // empty: the key is used
	}{
		{key: "tasks.max"},
		{key: "errors.tolerance"},
		{key: "producer.override.linger.ms"},
		{key: "topic.creation.default.retention.ms"},
		{key: "topic.creation.default.retenton.ms", text: "did you mean topic.creation.default.retention.ms?"},
		{key: "topic.creation.default.include", text: "has all topics that no other group includes"},
		{key: "topic.creation.big.partitions", text: "not in the list topic.creation.groups"},
		{key: "consumer.override.auto.offset.reset", text: "a source has no consumer"},
		{key: "transforms.unwrap.predicate"},
		{key: "tabel.include.list", isRefused: true, text: "did you mean table.include.list?"},
		{key: "column.mask.with.10.chars", isRefused: true, text: "select or protect data"},
		{key: "column.truncate.to.10.chars", isRefused: true, text: "not supported yet"},
		{key: "producer.override.security.protcol", isRefused: true, text: "did you mean producer.override.security.protocol?"},
		{key: "connect.timeout", text: "did you mean connect.timeout.ms?"},
		{key: "poll.interval.ms", text: "nothing is polled"},
		{key: "key.converter.schemas.enable", text: "without key.converter"},
		{key: "value.converter.use.latest.version", text: "auto.register.schemas=false"},
		{key: "errors.deadletterqueue.topic.name", text: "without errors.tolerance=all"},
		{key: "errors.log.include.messages", text: "without errors.log.enable=true"},
		{key: "linger.ms", text: "write producer.override.linger.ms"},
		{key: "producer.acks", text: "write producer.override.acks"},
		{key: "batch.size", text: "sizes batches itself"},
		{key: "owner", text: "is not known and has no effect"},
		{key: "transforms.unwrap.delet.tombstone", text: "is not known"},
		{key: "transform", text: "did you mean transforms?", isRefused: true},
		{key: "transforms.mask.type", text: "mask is not in the list transforms"},
	} {
		t.Run(c.key, func(t *testing.T) {
			unused := unusedKeys(map[string]string{
				"name":                   "n",
				connectorClassKey:        "c",
				"table.include.list":     "t",
				"transforms":             "unwrap",
				"transforms.unwrap.type": "ExtractNewRecordState",
				"value.converter":        "AvroConverter",
				c.key:                    "true",
			}, class)

			if c.text == "" {
				if len(unused) != 0 {
					t.Fatalf("the key is used, but reported: %+v", unused)
				}
				return
			}
			if len(unused) != 1 || unused[0].Name != c.key {
				t.Fatalf("got %+v, want only %s", unused, c.key)
			}
			if unused[0].IsHarmless != (c.key == "poll.interval.ms") {
				t.Errorf("got %+v, but only what the plugin knowingly ignores is harmless", unused[0])
			}
			if unused[0].IsRefused != c.isRefused || !strings.Contains(unused[0].Text, c.text) {
				t.Errorf("got %+v, want refused %v and %q", unused[0], c.isRefused, c.text)
			}
		})
	}
}

func TestKeyThatCannotBeUsedIsOnlyRefusedWithAValue(t *testing.T) {
	class := &plugins.ConnectorClass{}
	class.Config, _ = connectapi.NewConfigDef()
	class.OtherKeys = []connectapi.OtherKey{{Pattern: "converters", Refused: "they are Java classes"}}

	for value, isRefused := range map[string]bool{"": false, "mine": true} {
		if unused := unusedKeys(map[string]string{"converters": value}, class); len(unused) != 1 || unused[0].IsRefused != isRefused {
			t.Errorf("with the value %q: got %+v", value, unused)
		}
	}
}

func TestOnlyABoundaryThatIsNotTheDefaultIsIdleWithoutTransactions(t *testing.T) {
	for boundary, want := range map[string]int{"": 0, "poll": 0, "interval": 1, "connector": 1} {
		if got := idleTransactionKeys(map[string]string{transactionBoundaryKey: boundary}); len(got) != want {
			t.Errorf("%q: %v", boundary, got)
		}
	}
}

func TestLoginsOfARegistryThatAreNotUsedAreNamed(t *testing.T) {
	const converter, url = "value.converter=AvroConverter", " value.converter.schema.registry.url=http://registry"
	for _, c := range []struct{ key, others, want string }{
		{"basic.auth.user.info", url, "credentials.source=USER_INFO"},
		{"basic.auth.user.info", url + " value.converter.basic.auth.credentials.source=USER_INFO", ""},
		{"bearer.auth.token", "", "without value.converter.schema.registry.url"},
		{"schema.registry.ssl.truststore.location", url, "https://"},
	} {
		key, isIdle := idleConverterKey("value.converter."+c.key, configOf(converter+c.others))

		if isIdle != (c.want != "") || !strings.Contains(key.Text, c.want) {
			t.Errorf("%+v: the warning is %q", c, key.Text)
		}
	}
}

func TestKeysOfATransformThatNeedAnotherKeyAreNamed(t *testing.T) {
	for _, c := range []struct{ class, setting, other, want string }{
		{"ExtractNewRecordState", "add.fields.prefix=x", "", "without transforms.t.add.fields"},
		{"ExtractNewRecordState", "add.fields.prefix=x", "add.fields=op", ""},
		{"ExtractNewRecordState", "add.fields.prefix=__", "", ""},
		{"ExtractNewRecordState", "drop.tombstones=false", "delete.tombstone.handling.mode=drop", "beside"},
		{"UnwrapFromEnvelope", "drop.fields.from.key=true", "", "drop.fields.header.name"},
		{"InsertField$Value", "static.value=x", "topic.field=t", "static.field"},
		{"ByLogicalTableRouter", "key.field.name=shard", "", ""},
		{"ByLogicalTableRouter", "key.field.name=shard", "key.enforce.uniqueness=false", "key.enforce.uniqueness=true"},
		{"EventRouter", "field.name.adjustment.mode=avro", "", "table.expand.json.payload=true"},
		{"EventRouter", "field.name.adjustment.mode=avro", "table.expand.json.payload=TRUE", ""},
	} {
		settings := strings.Fields("type=" + c.class + " " + c.setting + " " + c.other)
		cfg := configOf("transforms=t transforms.t." + strings.Join(settings, " transforms.t."))
		name, _, _ := strings.Cut(c.setting, "=")

		key, isIdle := idleTransformKey("transforms.t."+name, cfg)

		if isIdle != (c.want != "") || !strings.Contains(key.Text, c.want) {
			t.Errorf("%+v: the warning is %q", c, key.Text)
		}
	}
}
