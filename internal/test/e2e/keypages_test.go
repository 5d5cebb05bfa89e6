package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/clickhouse"
	"github.com/penstockio/penstock/connectors/doris"
	elasticsink "github.com/penstockio/penstock/connectors/elasticsearch"
	"github.com/penstockio/penstock/connectors/file"
	"github.com/penstockio/penstock/connectors/lake"
	"github.com/penstockio/penstock/connectors/mysql"
	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/worker"
)

const updatePages = "go test ./internal/test/e2e -run PagesList -update"

func TestPagesListTheKeysOfConnectors(t *testing.T) {
	for _, connector := range []connectapi.Connector{mysql.Source, postgres.Source, elasticsink.Sink, lake.Sink, file.Source, file.Sink} {
		keypage.CompareConnector(t, connector, updatePages)
	}
	for _, connector := range []connectapi.Connector{clickhouse.Sink, doris.Sink, doris.StarRocksSink} {
		keypage.CompareConnector(t, connector, updatePages)
	}
}

func TestPagesListTheKeysOfTheFramework(t *testing.T) {
	var page keypage.Page
	page.AddKeys("Workers", describedWorkerKeys(t))
	page.AddTable("Settings of Kafka Connect's workers that have no effect", "setting, or its prefix", "why")
	ignored := worker.ReasonsForIgnoring()
	for _, key := range slices.Sorted(maps.Keys(ignored)) {
		page.AddRow("`"+key+"`", ignored[key])
	}

	page.AddTable("The bundled broker", "setting", "default", "meaning")
	for _, key := range broker.Keys {
		page.AddRow("`broker."+key.Name+"`", strings.ReplaceAll("`"+key.Default+"`", "``", ""), key.Doc)
	}

	sourceKeys, sinkKeys := runtime.FrameworkKeys(false), runtime.FrameworkKeys(true)
	page.AddKeys("All connectors", keysWithout(sinkKeys, keysWithout(sinkKeys, sourceKeys)))
	page.AddKeys("Sources", keysWithout(sourceKeys, sinkKeys))
	page.AddKeys("Sinks", keysWithout(sinkKeys, sourceKeys))

	page.AddTable("Kafka clients", "prefix", "settings that have an effect")
	for _, client := range []string{"producer", "consumer", "admin"} {
		var names []string
		for _, key := range kafka.ClientKeys(client) {
			names = append(names, "`"+key.Name+"`")
		}
		slices.Sort(names)
		page.AddRow(fmt.Sprintf("`%s.`, `%[1]s.override.`", client), strings.Join(names, ", "))
	}

	for _, class := range slices.Sorted(slices.Values(convert.Classes())) {
		if definition, _ := convert.Definition(class); len(definition.Keys()) > 0 {
			page.AddKeys(class, definition.Keys())
		}
	}

	page.AddKeys(keypage.SharedTitle, sharedKeys(t))
	page.Compare(t, "reference/settings.md", updatePages)
}

// sharedKeys returns the settings that connectors take from the same packages.
func sharedKeys(t *testing.T) (shared []connectapi.ConfigKey) {
	isShared := regexp.MustCompile(`^((replica|ssh|tls)\.|auth$|auth\.aws)`).MatchString
	for _, connector := range []connectapi.Connector{clickhouse.Sink, mysql.Source} {
		definition, err := connector.Definition()
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range keysWithout(definition.Config.Keys(), shared) {
			if isShared(key.Name) {
				shared = append(shared, key)
			}
		}
	}

	slices.SortFunc(shared, func(a, b connectapi.ConfigKey) int { return strings.Compare(a.Name, b.Name) })
	return shared
}

var commentedSetting = regexp.MustCompile(`((?:\t// .*\n)+)\t.*connect:"([^,"]+)`)

// describedWorkerKeys returns the settings of a worker. Those without a description get the comment of their field.
func describedWorkerKeys(t *testing.T) []connectapi.ConfigKey {
	comments := map[string]string{}
	for _, match := range commentedSetting.FindAllStringSubmatch(readFile(t, filepath.Join(testenv.Root(), "worker/keys.go")), -1) {
		comment := strings.Join(strings.Fields(strings.ReplaceAll(match[1], "\t//", "")), " ")
		comments[match[2]] = strings.NewReplacer(" Keys adds the default.", "", "*", `\*`, "<", `\<`).Replace(comment)
	}

	keys := worker.Keys()
	for i, key := range keys {
		if keys[i].Doc = cmp.Or(key.Doc, comments[key.Name]); keys[i].Doc == "" {
			t.Errorf("the setting %s has no description", key.Name)
		}
	}
	return keys
}

func keysWithout(keys, others []connectapi.ConfigKey) []connectapi.ConfigKey {
	return slices.DeleteFunc(slices.Clone(keys), func(key connectapi.ConfigKey) bool {
		return slices.ContainsFunc(others, func(other connectapi.ConfigKey) bool { return other.Name == key.Name })
	})
}
