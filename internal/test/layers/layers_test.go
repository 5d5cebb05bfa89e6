package layers

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/penstockio/penstock/"

// allowed lists, for each folder, the folders of ours that its packages may import besides packages of the same
// folder. The longest matching prefix decides.
var allowed = map[string][]string{
	"connect-api":     {"internal/pipeline/sink", "internal/plugin"},
	"internal/plugin": {"connect-api"},
	"internal/access": {},
	"broker":          {"internal/access"},
	"rest/api":        {"internal/access"},
	"connectors": {
		"connect-api", "connectors/internal/relational", "connectors/internal/sshlogin", "connectors/internal/dial",
		"connectors/internal/awsiam", "internal/plugin/host", "internal/pipeline/polling", "internal/pipeline/sink/abilities",
		"internal/pipeline/topicreader/topictables",
	},
	"runtime": {
		"internal/access", "connect-api", "internal/plugin", "internal/pipeline/eventwriter",
		"internal/pipeline/topicreader",
	},
	"worker": {
		"internal/access", "runtime", "rest/api", "connect-api", "internal/plugin", "internal/pipeline/control",
		"internal/pipeline/pipelinefile", "internal/pipeline/features", "internal/eventbus", "internal/approvals",
	},
	"rest": {
		"internal/access", "worker", "runtime", "rest/api", "connect-api", "broker", "internal/pipeline/pipelinefile",
		"internal/pipeline/features", "internal/pipeline/pipelineconnector", "internal/eventbus", "internal/approvals",
	},
	"cmd/penstock": {
		"internal/access", "rest", "worker", "runtime", "broker", "rest/api", "connect-api",
		"internal/pipeline/pipelinefile", "internal/pipeline/features",
	},
	"internal/eventbus":  {"internal/access", "runtime", "rest/api", "connect-api"},
	"internal/approvals": {"internal/access", "runtime", "rest/api"},

	// These parts of a pipeline run in the worker. They reach the plugins only through requests.
	"internal/pipeline/pipelinefile":      {"runtime", "rest/api", "connect-api"},
	"internal/pipeline/features":          {"runtime", "rest/api", "connect-api", "internal/pipeline/pipelinefile"},
	"internal/pipeline/pipelineconnector": {"internal/access", "runtime", "rest/api", "internal/pipeline/pipelinefile"},
	"internal/pipeline/control": {
		"internal/access", "runtime", "rest/api", "connect-api", "worker/topics", "internal/pipeline/pipelinefile",
		"internal/pipeline/features", "internal/pipeline/verify", "internal/pipeline/embedding",
	},
	"internal/pipeline/verify":      {"rest/api", "connect-api", "internal/plugin", "internal/pipeline/control"},
	"internal/pipeline/embedding":   {"runtime", "connect-api"},
	"internal/pipeline/eventwriter": {"runtime", "connect-api", "internal/plugin"},
	"internal/pipeline/topicreader": {"runtime", "connect-api", "internal/plugin", "internal/pipeline/source"},

	// The engines run in plugins. They know neither the worker nor the pipeline's file, nor each other.
	"internal/pipeline":         {"connect-api"},
	"internal/pipeline/source":  {"connect-api", "internal/plugin/wire"},
	"internal/pipeline/sink":    {"connect-api"},
	"internal/pipeline/polling": {"connect-api", "internal/pipeline/source"},

	// The toolkits of the SDK drive the engines, and know no connector.
	"connect-api/cdc":                {"connect-api", "internal/pipeline/source"},
	"connect-api/tablesource":        {"connect-api", "internal/pipeline/source", "internal/pipeline/polling"},
	"connect-api/replica":            {"connect-api", "internal/pipeline/sink"},
	"connect-api/tabletarget":        {"connect-api", "internal/pipeline/sink"},
	"connectors/internal/relational": {"connect-api", "connectors/internal/idlekeys", "internal/pipeline/polling"},

	// The ways to a database know no connector. Only the plugins that make tokens link the AWS SDK.
	"connectors/internal/sshlogin": {"connect-api"},
	"connectors/internal/dial":     {"connect-api", "connectors/internal/sshlogin", "connectors/internal/idlekeys"},
	"connectors/internal/awsiam":   {"connect-api", "connectors/internal/dial", "connectors/internal/idlekeys"},

	// Layers of their own, so that only tests can import them.
	"internal/test/memorysource":          {"connect-api"},
	"connectors/internal/cdctest":         {"connect-api", "internal/test/shapetest"},
	"connectors/internal/sinktest":        {"internal/plugin/host", "connect-api", "internal/test/testenv"},
	"connectors/internal/debeziumtest":    {"connect-api", "connectors/internal/cdctest", "internal/test/testenv"},
	"connectors/sql/internal/dbtest":      {"connect-api", "connectors/sql/internal/sqldb", "internal/test/testenv"},
	"connectors/mysql/internal/mysqltest": {"connect-api", "connectors/internal/cdctest", "internal/test/testenv"},
	"connectors/postgres/internal/pgtest": {"connect-api", "connectors/internal/cdctest", "internal/test/testenv"},
}

// within orders packages of one folder: each may import only those before it in its list, and folders not listed
// may be imported by nobody but their own tests.
var within = map[string][]string{
	"broker": {
		"broker/internal/buffer", "broker/internal/lograte", "broker/disk", "broker/batch", "broker/commitlog", "broker/internal/index", "broker/internal/queue", "broker/internal/statemachine",
		"broker/internal/compact", "broker/internal/partitioner", "broker/internal/message", "broker/internal/selector",
		"broker/datadir", "broker/internal/store/relocation", "broker/internal/store/snapshot", "broker/internal/store/batches", "broker/repair",
		"broker/backup", "broker/internal/tierstore", "broker/internal/bucketlog", "broker/internal/store/maintenance", "broker/internal/store",
		"broker/internal/aborted", "broker/internal/serving",
		"broker/topic", "broker/internal/drain", "broker/internal/group", "broker/internal/txn", "broker/sharegroup", "broker/internal/kafka",
		"broker/internal/parked", "broker/internal/records", "broker/internal/keyindex", "broker/internal/trace",
		"broker/internal/search", "broker/internal/rocketmq", "broker/internal/remoting/wire", "broker/internal/remoting",
		"broker/internal/mqtt/packet", "broker/internal/mqtt", "broker/internal/amqp/wire", "broker/internal/amqp", "broker",
	},
}

// everywhere lists the helpers that every package may import.
var everywhere = []string{
	"internal/wait", "internal/throttle", "internal/localfile", "internal/limits/shorten", "internal/settingname", "internal/format/textfile",
}

// importers lists the other shared packages, each with the layers that may import it. A folder includes the layers
// within it.
var importers = map[string][]string{
	"internal/brokerinfo/messages":      {"broker", "cmd/penstock", "rest", "rest/api"},
	"internal/brokerinfo/mqttfilter":    {"internal/access", "broker"},
	"internal/brokerinfo/mqttsessions":  {"broker", "cmd/penstock", "rest", "rest/api"},
	"internal/brokerinfo/producers":     {"broker", "rest", "rest/api"},
	"internal/brokerinfo/topicwatch":    {"internal/pipeline/control", "broker", "runtime", "worker"},
	"internal/eventbus/cloudevent":      {"rest", "runtime"},
	"internal/eventbus/pattern":         {"runtime"},
	"internal/eventbus/rawjson":         {"runtime"},
	"internal/eventbus/shape":           {"runtime"},
	"internal/eventbus/webhook":         {"connectors", "rest"},
	"internal/errs":                     {"internal/approvals", "internal/eventbus", "internal/pipeline", "rest", "worker"},
	"internal/peer":                     {"cmd/penstock", "internal/pipeline/control", "rest", "worker"},
	"internal/series":                   {"rest"},
	"internal/format/changeevent":       {"connect-api", "connectors", "internal/pipeline", "runtime"},
	"internal/format/infer":             {"connect-api", "connectors"},
	"internal/format/jsonvalue":         {"connect-api", "connectors", "internal/eventbus", "runtime"},
	"internal/format/repeated":          {"connect-api", "runtime"},
	"internal/format/truncation":        {"internal/pipeline/topicreader", "runtime"},
	"internal/format/avroname":          {"connect-api", "connectors", "internal/pipeline", "runtime"},
	"internal/format/javaregexp":        {"internal/pipeline/topicreader", "connect-api", "connectors", "internal/pipeline/source", "runtime"},
	"internal/format/keystore":          {"internal/access", "broker", "cmd/penstock", "connect-api", "runtime"},
	"internal/format/parquetfile":       {"connect-api", "connectors"},
	"internal/format/textfile/yamlfile": {"cmd/penstock", "internal/pipeline/pipelinefile"},
	"internal/format/varint":            {"connect-api", "connectors"},
	"internal/conditionid":              {"internal/plugin", "internal/upgrade", "runtime", "worker"},
	"internal/upgrade":                  {"worker"},
	"internal/grants":                   {"connectors", "runtime", "worker"},
	"internal/installation":             {"internal/pipeline/control", "cmd/penstock", "internal/pipeline/pipelinefile", "runtime", "worker"},
	"internal/kafkaconnect":             {"rest", "runtime"},
	"internal/kafkaclient":              {"connectors", "runtime"},
	"internal/limits/cellimits":         {"internal/pipeline/source", "runtime"},
	"internal/limits/lz4check":          {"broker", "connectors"},
	"internal/limits/regexpsize":        {"broker", "runtime"},
	"internal/localuser":                {"internal/access", "broker", "cmd/penstock", "rest", "runtime", "worker"},
	"internal/objstore":                 {"broker", "connectors"},
	"internal/objstore/azure":           {"broker", "connectors"},
	"internal/objstore/gcs":             {"broker", "connectors"},
	"internal/objstore/s3":              {"broker", "connectors"},
	"internal/objstore/traffic":         {"connect-api", "connectors", "internal/pipeline/sink"},
	"internal/outage":                   {"connect-api", "runtime"},
	"internal/sandbox":                  {"runtime", "worker"},
	"internal/sharedmemory":             {"internal/plugin", "connect-api", "internal/pipeline"},
	"internal/stack":                    {"connectors", "internal/pipeline/sink"},
}

// sdkBelowEngines lists the packages of the SDK that the engines may import. They import nothing of internal/pipeline.
var sdkBelowEngines = []string{
	"connect-api", "connect-api/columns", "connect-api/table", "connect-api/tablescan", "connect-api/tablestream",
}

// sdkAboveEngines lists the packages of the SDK that are built on an engine, by that engine.
var sdkAboveEngines = map[string][]string{
	"internal/pipeline/source": {"connect-api/cdc", "connect-api/tablesource"},
	"internal/pipeline/sink":   {"connect-api/serve", "connect-api/replica/replicatest", "connect-api/tabletarget"},
}

// outside lists folders that belong to no layer and may import anything.
var outside = []string{"internal", "bench", "examples", "tools", "docs", "deploy"}

// banned names what no package of ours may link, and why.
var banned = map[string]string{
	"github.com/google/uuid":                              "use the standard uuid",
	"gopkg.in/yaml.v3":                                    "archived; use go.yaml.in/yaml/v4",
	"github.com/elastic/go-elasticsearch/v8":              "the root package compiles for minutes; use esapi over elastic-transport-go",
	"github.com/elastic/go-elasticsearch/v8/esutil":       "compiles for minutes and loses items; we write our own bulk",
	"github.com/hamba/avro/v2":                            "archived with open CVEs; goavro is the Avro library",
	"github.com/cockroachdb/pebble":                       "pebble v1; use v2",
	"github.com/go-mysql-org/go-mysql/canal":              "reads today's columns for old events; use replication",
	"github.com/confluentinc/confluent-kafka-go/v2/kafka": "needs cgo",
}

type pkg struct {
	ImportPath string
	Name       string
	Imports    []string
	Dir        string
	GoFiles    []string
}

func TestPackagesImportOnlyFromLayersBelow(t *testing.T) {
	for _, p := range list(t) {
		from := strings.TrimPrefix(p.ImportPath+"/", module)
		from = strings.TrimSuffix(from, "/")
		layer, ok := layerOf(from)
		for _, imp := range p.Imports {
			if why, bad := banned[imp]; bad && why != "" {
				t.Errorf("%s imports %s: %s", from, imp, why)
			}
			if !strings.HasPrefix(imp, module) || !ok {
				continue
			}
			to := strings.TrimPrefix(imp, module)
			if !mayImport(from, layer, to) {
				t.Errorf("%s imports %s: it is not in a layer below (see DESIGN.md, Packages)", from, to)
			}
		}
		if !ok && !isIn(from, outside...) && from != "" {
			t.Errorf("package %s belongs to no layer: add it to DESIGN.md and to this test, or move it", from)
		}
	}
}

// The SDK and the engines import each other as folders, but in a fixed order of packages; see DESIGN.md, Packages.
func TestTheEnginesLieBetweenTwoPartsOfTheSDK(t *testing.T) {
	for _, p := range list(t) {
		from := strings.TrimPrefix(p.ImportPath, module)
		for _, imp := range p.Imports {
			to := strings.TrimPrefix(imp, module)
			engine, _ := layerOf(to)
			users, isOfEngine := sdkAboveEngines[engine]

			switch {
			case isIn(from, "internal/pipeline/sink") && to == "connect-api/replica": // it declares what a target implements
			case isIn(from, "internal/pipeline/source") && to == "connect-api/sourcedb": // it declares what a source implements
			case isIn(from, "internal/pipeline/source", "internal/pipeline/sink") && isIn(to, "connect-api") && !slices.Contains(sdkBelowEngines, to):
				t.Errorf("%s imports %s, which is not below the engines", from, to)
			case slices.Contains(sdkBelowEngines, from) && isIn(to, "internal/pipeline"):
				t.Errorf("%s imports %s, although it is below the engines", from, to)
			case isIn(from, "connect-api") && isOfEngine && !isIn(from, users...):
				t.Errorf("%s imports %s, which only %v may do in the SDK", from, to, users)
			}
		}
	}
}

// TestConnectapiIsStandardLibraryOnly keeps the promise that a plugin author's package graph starts small.
func TestConnectapiIsStandardLibraryOnly(t *testing.T) {
	for _, p := range list(t) {
		if p.ImportPath != module+"connect-api" {
			continue
		}
		for _, imp := range p.Imports {
			if strings.Contains(strings.SplitN(imp, "/", 2)[0], ".") {
				t.Errorf("connectapi imports %s: it is standard library only", imp)
			}
		}
	}
}

// TestEveryPackageSaysWhatItOwns demands a package comment.
func TestEveryPackageSaysWhatItOwns(t *testing.T) {
	for _, p := range list(t) {
		if len(p.GoFiles) == 0 || documented(t, p) {
			continue
		}
		t.Errorf("package %s has no package comment: say in doc.go what it owns and what it never does", p.ImportPath)
	}
}

func documented(t *testing.T, p pkg) bool {
	for _, f := range p.GoFiles {
		b, err := os.ReadFile(p.Dir + "/" + f)
		if err != nil {
			t.Fatal(err)
		}
		s := string(b)
		if strings.Contains(s, "// Package "+p.Name) || strings.Contains(s, "// Command ") || strings.Contains(s, "Code generated") {
			return true
		}
	}
	return false
}

func mayImport(from, layer, to string) bool {
	if slices.Contains(everywhere, to) || isIn(layer, importers[to]...) {
		return true
	}

	target, _ := layerOf(to)
	if target == "internal/pipeline" { // what the parts of a pipeline share
		return !isIn(layer, "broker", "internal/access")
	}
	if target == layer {
		order, ordered := within[layer]
		if !ordered {
			return true
		}
		return position(order, to) < position(order, from) || position(order, to) < 0
	}
	for _, a := range allowed[layer] {
		if to == a || target == a || strings.HasPrefix(target, a+"/") {
			return true
		}
	}
	return false
}

func position(order []string, p string) int {
	best, at := -1, -1
	for i, o := range order {
		if (p == o || strings.HasPrefix(p, o+"/")) && len(o) > best {
			best, at = len(o), i
		}
	}
	return at
}

func layerOf(p string) (string, bool) {
	best := ""
	for f := range allowed {
		if (p == f || strings.HasPrefix(p, f+"/")) && len(f) > len(best) {
			best = f
		}
	}
	return best, best != ""
}

// isIn reports whether a package is one of some folders, or lies below one.
func isIn(p string, folders ...string) bool {
	for _, o := range folders {
		if p == o || strings.HasPrefix(p, o+"/") {
			return true
		}
	}
	return false
}

func list(t *testing.T) []pkg {
	t.Helper()
	cmd := exec.Command("go", "list", "-e", "-json=ImportPath,Name,Imports,Dir,GoFiles", module+"...")
	cmd.Dir = "../../.."
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("listing packages: %v", err)
	}
	var ps []pkg
	for d := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p pkg
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return ps
		} else if err != nil {
			t.Fatal(err)
		}
		ps = append(ps, p)
	}
}
