package worker

import (
	"strings"
	"testing"
	"time"
)

func TestWrongValuesAreRefusedByName(t *testing.T) {
	for key, value := range map[string]string{
		"session.timeout.ms":                      "0",
		"heartbeat.interval.ms":                   "x",
		"rebalance.timeout.ms":                    "-1",
		"scheduled.rebalance.max.delay.ms":        "-1",
		"offset.storage.partitions":               "many",
		"config.storage.replication.factor":       "-2",
		"status.storage.replication.factor":       "65537", // 1<<16 + 1
		"connect.protocol":                        "hasty",
		"exactly.once.source.support":             "yes",
		"topic.creation.enable":                   "maybe",
		"connector.client.config.override.policy": "Mine",
		"task.shutdown.graceful.timeout.ms":       "-5",
		"offset.flush.interval.ms":                "0",
		"errors.restart.max.attempts":             "-1",
		"inter.worker.signature.algorithm":        "HmacMD5",
		"inter.worker.key.size":                   "64",
		"inter.worker.verification.algorithms":    "HmacSHA512",
		"inter.worker.key.ttl.ms":                 "5",
	} {
		_, err := ParseConfig(map[string]string{key: value})
		if err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s=%s: %v", key, value, err)
		}
	}
}

func TestValuesThatDoNotFitTogetherAreRefused(t *testing.T) {
	for _, properties := range []map[string]string{
		{"heartbeat.interval.ms": "10000"},
		{"group.id": ""},
		{"status.storage.topic": "connect-configs"},
		{"schema.storage.topic": "connect-configs"},
	} {
		if _, err := ParseConfig(properties); err == nil {
			t.Errorf("%v is accepted", properties)
		}
	}
}

// Kafka Connect starts with these.
func TestALongSessionAndALastingKeyAreAccepted(t *testing.T) {
	c, err := ParseConfig(map[string]string{"session.timeout.ms": "120000", "inter.worker.key.ttl.ms": "0"})
	if err != nil {
		t.Fatal(err)
	}

	if c.RebalanceTimeout != 2*time.Minute {
		t.Errorf("the rebalance timeout is %v, want that of the session", c.RebalanceTimeout)
	}
	key := c.InterWorkerCalls.NewKey(time.Now())
	if expires := c.InterWorkerCalls.Expires(key); expires.Before(time.Now().AddDate(10, 0, 0)) {
		t.Errorf("the key expires at %v", expires)
	}
}

func TestTheDefaultsAreValid(t *testing.T) {
	if _, err := ParseConfig(map[string]string{}); err != nil {
		t.Error(err)
	}
}

func TestWrongConvertersAreNamed(t *testing.T) {
	for name, test := range map[string]struct {
		properties map[string]string
		want       []string // in the error
	}{
		"unknown key converter": {
			map[string]string{"key.converter": "Nope"},
			[]string{"key.converter: ", `"Nope"`, "converters.LongConverter"},
		},
		"unknown value converter": {
			map[string]string{"value.converter": "org.acme.Avro"},
			[]string{"value.converter: ", `"org.acme.Avro"`, "json.JsonConverter"},
		},
		"unknown header converter": {
			map[string]string{"header.converter": "Nope"},
			[]string{"header.converter: ", `"Nope"`, "SimpleHeaderConverter", "StringConverter"},
		},
		"all at once": {
			map[string]string{"key.converter": "A", "value.converter": "B", "header.converter": "C"},
			[]string{`"A"`, `"B"`, `"C"`},
		},
		"empty": {
			map[string]string{"key.converter": ""},
			[]string{"key.converter: ", `""`, "StringConverter"},
		},
		"wrong setting": {
			map[string]string{"value.converter.schemas.enable": "perhaps"},
			[]string{"value.converter: ", "schemas.enable", "perhaps"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := ParseConfig(test.properties)
			if err == nil {
				t.Fatalf("%v is accepted", test.properties)
			}
			for _, want := range test.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q is missing in: %v", want, err)
				}
			}
		})
	}
}

func TestValidConverters(t *testing.T) {
	for name, properties := range map[string]map[string]string{
		"a setting that the converter does not know": {"key.converter": "StringConverter", "key.converter.schemas.enable": "false"},
		"short names":                       {"key.converter": "String", "value.converter": "JsonConverter", "header.converter": "Simple"},
		"a converter of values for headers": {"header.converter": "org.apache.kafka.connect.storage.StringConverter"},
	} {
		if _, err := ParseConfig(properties); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestIgnoredKeysAreNamed(t *testing.T) {
	got := IgnoredKeys(map[string]string{
		"admin.listeners.https.ssl.keystore.location": "x",

		"plugin.discovery":            "1",
		"config.providers":            "file",
		"config.providers.file.class": "FileConfigProvider",
		"config.providers.env.class":  "EnvVarConfigProvider",
		"session.timeout.ms":          "1",
		"metrics.num.samples":         "2",
		"metrical":                    "",
		"plugin.path":                 "x",
		"config.storage.partitions":   "3",
		"config.storage.topic":        "t",
	})

	want := []string{"config.providers.env.class ", "config.storage.partitions ", "metrics.num.samples ", "plugin.discovery "}
	if len(got) != len(want) {
		t.Fatalf("%q, want those of %q", got, want)
	}
	for i := range want {
		if !strings.HasPrefix(got[i], want[i]) {
			t.Errorf("%q, want %s", got[i], want[i])
		}
	}
}

func TestNoKeyIsBothReadAndIgnored(t *testing.T) {
	for _, key := range Keys() {
		if reason, ok := ignoredBecause(key.Name); ok {
			t.Errorf("%s is read, but said to have no effect: %s", key.Name, reason)
		}
	}
}

func TestSettingsOfClientsWithoutEffectAreNamed(t *testing.T) {
	for key, isIgnored := range map[string]bool{
		"producer.partitioner.class":   true,
		"producer.interceptor.classes": true,
		"producer.override.acks":       true,
		"producer.auto.offset.reset":   true,
		"consumer.max.poll.records":    true,
		"consumer.auto.offset.rest":    true,
		"consumer.ssl.cipher.suites":   true,
		"admin.retries":                true,
		"ssl.enabled.protocols":        true,
		"sasl.kerberos.service.name":   true,
		"security.providers":           true,

		"producer.acks":              false,
		"producer.ssl.key.password":  false,
		"consumer.auto.offset.reset": false,
		"admin.request.timeout.ms":   false,
		"admin.listeners":            false,
		"ssl.truststore.type":        false,
		"sasl.jaas.config":           false,
		"security.protocol":          false,
	} {
		got := IgnoredKeys(map[string]string{key: "1"})

		if (len(got) == 1) != isIgnored {
			t.Errorf("%s: got %q", key, got)
		}
	}
}

func TestSinksSkipAbortedRecordsWithExactlyOnce(t *testing.T) {
	for _, c := range []struct{ support, given, want string }{
		{"enabled", "", "read_committed"},
		{"enabled", "read_uncommitted", "read_uncommitted"},
		{"disabled", "", ""},
	} {
		cfg, err := ParseConfig(map[string]string{"exactly.once.source.support": c.support, "consumer.isolation.level": c.given})

		if got := cfg.Properties["consumer.isolation.level"]; err != nil || got != c.want {
			t.Errorf("%+v: the level is %q (%v)", c, got, err)
		}
	}
}
