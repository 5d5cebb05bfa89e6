package server

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/rest/logging"
	"github.com/penstockio/penstock/worker"
)

// writeFile writes a file into a temporary folder and returns its path.
func writeFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFlagsWinOverTheEnvironmentAndThatOverTheFile(t *testing.T) {
	file := writeFile(t, "w.properties", "a=file\nb=file\nc=file\n")
	environment := []string{"PENSTOCK_B=env", "PENSTOCK_C=env", "PENSTOCK_PLUGIN=connect-v1", "OTHER=x"}

	s, err := LoadSettings(file, environment, map[string]string{"c": "flag"}, []string{"a", "b", "c"})
	if err != nil {
		t.Fatal(err)
	}

	if d := cmp.Diff(map[string]string{"a": "file", "b": "env", "c": "flag"}, s.values); d != "" {
		t.Fatal(d)
	}
}

func TestTheEnvironmentMayNameTheFile(t *testing.T) {
	file := writeFile(t, "w.properties", "a=file\n")

	s, err := LoadSettings("", []string{"PENSTOCK_CONFIG=" + file}, nil, KnownKeys())

	if err != nil || s.values["a"] != "file" {
		t.Errorf("got %v, %v", s, err)
	}
}

func TestFormatsOfConfigurationFiles(t *testing.T) {
	want := map[string]string{"plugin.path": "/a,/b", "broker.log.segment.bytes": "8388608", "empty": "", "tasks": "3"}
	for name, content := range map[string]string{
		"x.properties": "# a comment\n! another\n\nplugin.path = /a,\\\n   /b\nbroker.log.segment.bytes: 8388608\nempty=\ntasks=3\n",
		"x.yaml":       "plugin:\n  path: [/a, /b]\nbroker.log.segment.bytes: 8388608\nempty:\ntasks: 3\n",
	} {
		s, err := LoadSettings(writeFile(t, name, content), nil, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(want, s.values); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}

func TestErrorsInConfigurationFilesSayWhere(t *testing.T) {
	for name, test := range map[string]struct{ content, want string }{
		"x.toml":       {"a=1", ".properties or .yaml"},
		"x.properties": {"fine=1\nwrong=\\u12", "line 2"},
		"x.yaml":       {"a: [", "x.yaml"},
	} {
		_, err := LoadSettings(writeFile(t, name, test.content), nil, nil, nil)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q in it", name, err, test.want)
		}
	}
	if _, err := LoadSettings("/no/such.yaml", nil, nil, nil); err == nil || !strings.Contains(err.Error(), "/no/such.yaml") {
		t.Errorf("a missing file: %v", err)
	}
}

func TestEnvironmentVariablesNameKeys(t *testing.T) {
	environment := []string{"PENSTOCK_DATA_DIR=/d", "PENSTOCK_PLUGIN_PATH=/p", "PENSTOCK_PRODUCER_LINGER_MS=5"}

	got := parseEnvironment(environment, []string{"data-dir", "plugin.path"})

	if d := cmp.Diff(map[string]string{"data-dir": "/d", "plugin.path": "/p", "producer.linger.ms": "5"}, got); d != "" {
		t.Fatal(d)
	}
}

func TestUnknownKeysAreReportedWithTheNearestKnownOne(t *testing.T) {
	for key, want := range map[string][]string{
		"grup.id":           {"grup.id (from a flag) is not a known setting; did you mean group.id?"},
		"plugin.pth":        {"plugin.pth (from a flag) is not a known setting; did you mean plugin.path?"},
		"unknown.key":       {"unknown.key (from a flag) is not a known setting"},
		"x":                 {"x (from a flag) is not a known setting"},
		"producer.anything": nil,

		"schema.storage.segment.bytes":        nil,
		"value.converter.schemas.enable":      nil,
		"value.converter.schema.regsitry.url": {"value.converter.schema.regsitry.url (from a flag) is not a known setting; did you mean value.converter.schema.registry.url?"},
		"group.id":                            nil,
	} {
		s, err := LoadSettings("", nil, map[string]string{key: "1"}, KnownKeys())
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(want, s.findUnknown(KnownKeys())); d != "" {
			t.Errorf("%s: %s", key, d)
		}
	}
}

func TestVariablesOfKafkaConnectsImagesAreNamed(t *testing.T) {
	environment := []string{
		"CONNECT_GROUP_ID=a", "CONNECT_PRODUCER_ACKS=1",
		"CONNECT_PLUGIN_PATH=b", "PENSTOCK_PLUGIN_PATH=b",
		"CONNECT_SERVICE_HOST=10.0.0.1", // Kubernetes sets it for a service with the name connect
	}

	s, err := LoadSettings("", environment, nil, KnownKeys())
	if err != nil {
		t.Fatal(err)
	}

	want := map[string]string{"CONNECT_GROUP_ID": "PENSTOCK_GROUP_ID", "CONNECT_PRODUCER_ACKS": "PENSTOCK_PRODUCER_ACKS"}
	if d := cmp.Diff(want, s.unreadVariables); d != "" {
		t.Error(d)
	}
}

func TestWrongLogSettingsAreNamed(t *testing.T) {
	if _, _, err := newLogger("loud", "text", &logging.Ring{}); err == nil || !strings.Contains(err.Error(), "log.level") {
		t.Error(err)
	}
	if _, _, err := newLogger("info", "xml", &logging.Ring{}); err == nil || !strings.Contains(err.Error(), "log.format") {
		t.Error(err)
	}
}

func TestTheBundledBrokerGetsOneReplicaUnlessTheUserChoseOtherwise(t *testing.T) {
	properties := map[string]string{"offset.storage.replication.factor": "3"}
	useOneReplica(properties)

	cfg, err := worker.ParseConfig(properties)
	if err != nil {
		t.Fatal(err)
	}
	got := []int16{cfg.ConfigTopic.Replication, cfg.OffsetTopic.Replication, cfg.StatusTopic.Replication}
	if want := []int16{1, 3, 1}; !slices.Equal(got, want) {
		t.Errorf("the replication factors are %v, want %v", got, want)
	}
}

func TestYAMLValuesStayAsTheyWereWritten(t *testing.T) {
	for content, want := range map[string]map[string]string{
		"":                          {},
		"ssl.key.password: 012345":  {"ssl.key.password": "012345"},
		"group.id: 2026-01-02":      {"group.id": "2026-01-02"},
		"a: &x [1.10, 12e3]\nb: *x": {"a": "1.10,12e3", "b": "1.10,12e3"},
	} {
		if d := cmp.Diff(want, mustLoad(t, "x.yaml", content).values); d != "" {
			t.Errorf("%q: %s", content, d)
		}
	}
}

func TestTheLoggerOfTheSchemaRegistryExists(t *testing.T) {
	if _, levels, err := newLogger("info", "text", &logging.Ring{}); err != nil || !levels.Exists("schemas") {
		t.Errorf("there is no logger schemas; error: %v", err)
	}
}
