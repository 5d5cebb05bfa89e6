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
	"connect-api":           {"internal/pipeline/source", "internal/pipeline/sink"}, // its packages for pipelines drive the engines
	"connect-api/connectpb": {},
	"access":                {},
	"broker":                {"access"},
	"rest/api":              {"access"},
	"connectors": {
		"connect-api", "connectors/internal/relational", "connectors/internal/sshlogin", "connectors/internal/dial",
		"connectors/internal/awsiam", "internal/pipeline/source/topictables",
	},
	"runtime":      {"access", "connect-api", "internal/pipeline/source/topictables"},
	"worker":       {"access", "runtime", "rest/api", "connect-api", "internal/pipeline/pipelinefile", "internal/pipeline/features", "internal/eventbus", "internal/approvals"},
	"rest":         {"access", "worker", "runtime", "rest/api", "connect-api", "broker", "internal/pipeline/pipelinefile", "internal/pipeline/features", "internal/eventbus", "internal/approvals"},
	"cmd/penstock": {"access", "rest", "worker", "runtime", "broker", "rest/api", "connect-api", "internal/pipeline/pipelinefile", "internal/pipeline/features"},

	"internal/eventbus":              {"access", "runtime", "rest/api", "connect-api", "worker/errs"},
	"internal/pipeline/pipelinefile": {"runtime", "rest/api", "connect-api"},
	"internal/pipeline/features":     {"runtime", "rest/api", "connect-api", "internal/pipeline/pipelinefile"},
	"internal/approvals":             {"access", "runtime", "rest/api", "worker/errs"},

	// The engines run in plugins. They know neither the worker nor the pipeline's file, nor each other.
	"internal/pipeline":        {"connect-api"},
	"internal/pipeline/source": {"connect-api"},
	"internal/pipeline/sink":   {"connect-api"},

	// The driver and what is built on it know no connector.
	"connect-api/cdc":                {"connect-api", "internal/pipeline/source"},
	"connect-api/tablesource":        {"connect-api", "internal/pipeline/source"},
	"connectors/internal/relational": {"connect-api", "connectors/internal/idlekeys"},

	// The ways to a database know no connector. Only the plugins that make tokens link the AWS SDK.
	"connectors/internal/sshlogin": {"connect-api"},
	"connectors/internal/dial":     {"connect-api", "connectors/internal/sshlogin", "connectors/internal/idlekeys"},
	"connectors/internal/awsiam":   {"connect-api", "connectors/internal/dial", "connectors/internal/idlekeys"},

	// Layers of their own, so that only tests can import them.
	"internal/test/memorysource":          {"connect-api"},
	"connectors/internal/cdctest":         {"connect-api", "internal/test/shapetest"},
	"connectors/internal/sinktest":        {"connect-api", "internal/test/testenv"},
	"connectors/internal/debeziumtest":    {"connect-api", "connectors/internal/cdctest", "internal/test/testenv"},
	"connectors/jdbc/internal/dbtest":     {"connect-api", "connectors/jdbc/internal/sqldb", "internal/test/testenv"},
	"connectors/mysql/internal/mysqltest": {"connect-api", "connectors/internal/cdctest", "internal/test/testenv"},
	"connectors/postgres/internal/pgtest": {"connect-api", "connectors/internal/cdctest", "internal/test/testenv"},
}

// within orders packages of one folder: each may import only those before it in its list, and folders not listed
// may be imported by nobody but their own tests.
var within = map[string][]string{
	"broker": {
		"broker/buffer", "broker/lograte", "broker/disk", "broker/batch", "broker/commitlog", "broker/index", "broker/queue", "broker/statemachine",
		"broker/compact", "broker/internal/partitioner", "broker/internal/message", "broker/internal/selector",
		"broker/store/datadir", "broker/store/relocation", "broker/store/snapshot", "broker/store/batches", "broker/store/repair",
		"broker/store/backup", "broker/internal/tierstore", "broker/internal/tiered", "broker/store/maintenance", "broker/store",
		"broker/internal/aborted", "broker/internal/serving",
		"broker/topic", "broker/drain", "broker/group", "broker/txn", "broker/sharegroup", "broker/kafka",
		"broker/internal/parked", "broker/internal/records", "broker/internal/keyindex", "broker/internal/trace",
		"broker/internal/search", "broker/internal/rocketmq", "broker/internal/remoting/wire", "broker/internal/remoting",
		"broker/internal/mqtt/packet", "broker/internal/mqtt", "broker/internal/amqp/wire", "broker/internal/amqp", "broker",
	},
}

// everywhere lists packages that every other may import.
var everywhere = []string{
	"internal/stack", "internal/wait", "internal/format/javaregexp", "internal/limits/regexpsize", "internal/limits/shorten", "internal/format/avroname", "internal/format/keystore",
	"internal/legacy", "internal/limits/cellimits", "internal/format/textfile", "internal/format/textfile/yamlfile", "internal/installation",
	"internal/format/parquetfile", "internal/pipeline/load", "internal/pipeline/copies", "internal/format/varint", "internal/sharedmemory",
	"internal/kafkaclient", "internal/brokerinfo/messages", "internal/brokerinfo/mqttfilter", "internal/brokerinfo/mqttsessions", "internal/limits/lz4check",
	"internal/brokerinfo/producers", "internal/brokerinfo/topicwatch", "internal/pipeline/follow", "internal/settingname",
	"internal/pipeline/calls", "internal/pipeline/calls/plans", "internal/pipeline/calls/cutovers", "internal/pipeline/calls/tags", "internal/pipeline/calls/erasures",
	"internal/pipeline/calls/migrations", "internal/pipeline/calls/comparisons", "internal/outage",
	"internal/pipeline/keyhash", "internal/pipeline/spec/pollspec", "internal/pipeline/spec/eventspec", "internal/pipeline/spec/topicspec", "internal/eventbus/webhook",
	"internal/pipeline/columntypes", "internal/pipeline/namestyle", "internal/pipeline/scopes", "internal/pipeline/tablelimit",
	"internal/pipeline/dbobjects", "internal/objstore", "internal/objstore/s3", "internal/objstore/gcs", "internal/objstore/azure",
	"internal/objstore/traffic",
	"internal/eventbus/rawjson", "internal/eventbus/pattern", "internal/eventbus/shape", "internal/eventbus/cloudevent",
}

// outside lists folders that belong to no layer and may import anything.
var outside = []string{"internal", "bench", "examples", "tools", "docs", "deploy"}

// banned names what no package of ours may link, and why.
var banned = map[string]string{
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
		if !ok && !isOutside(from) && from != "" {
			t.Errorf("package %s belongs to no layer: add it to DESIGN.md and to this test, or move it", from)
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
	if slices.Contains(everywhere, to) {
		return true
	}

	target, _ := layerOf(to)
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
	if best == "connect-api/connectpb" {
		best = "connect-api"
	}
	return best, best != ""
}

func isOutside(p string) bool {
	for _, o := range outside {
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
