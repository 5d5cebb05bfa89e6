package pipelines

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/plugins"
)

var sourcesOnPage = []struct {
	title string
	file  api.Pipeline
}{
	{"PostgreSQL", api.Pipeline{Source: api.PipelineSource{URL: "postgres://"}}},
	{"MySQL, MariaDB", api.Pipeline{Source: api.PipelineSource{URL: "mysql://"}}},
	{"polled", api.Pipeline{Source: api.PipelineSource{URL: "postgres://", Changes: "poll"}}},
	{"SQLite", api.Pipeline{Source: api.PipelineSource{URL: "sqlite://", Changes: "poll"}}},
	{"MongoDB", api.Pipeline{Source: api.PipelineSource{URL: "mongodb://"}}},
	{"files", api.Pipeline{Source: api.PipelineSource{URL: "file://"}}},
	{"topics", api.Pipeline{Source: api.PipelineSource{URL: "kafka://"}}},
	{"connector", api.Pipeline{Source: api.PipelineSource{Connector: map[string]string{"connector.class": "any"}}}},
	{"several servers", api.Pipeline{Sources: map[string]api.PipelineSource{"eu": {URL: "postgres://"}}}},
	{"copy", api.Pipeline{Source: api.PipelineSource{URL: "postgres://"}, Copy: api.PipelineCopy{Step: "load"}}},
}

var targetsOnPage = [][2]string{
	{"SQL", "postgres"},
	{"Iceberg", "iceberg"},
	{"Delta Lake", "delta"},
	{"Hudi", "hudi"},
	{"Parquet", "parquet"},
	{"ClickHouse", "clickhouse+http"},
	{"Elasticsearch", "elasticsearch+http"},
	{"Meilisearch", "meilisearch+http"},
	{"MongoDB", "mongodb"},
	{"Redis", "redis"},
	{"Kafka", "kafka"},
	{"webhook, connector", "webhook+http"},
}

func TestThePageOfFeaturesFollowsTheirTable(t *testing.T) {
	tier.In(t, tier.Full)
	bin, err := testenv.Build(postgres, mySQL, mongoDB, iceberg, elasticsearch, redis,
		"jdbc", "files", "events", "lake", "clickhouse", "meilisearch", "http")
	must(t, err)
	registry, err := plugins.New([]string{filepath.Join(bin, "plugins")}, slog.New(slog.DiscardHandler))
	must(t, err)
	defer registry.Close()
	registry.Scan(t.Context())

	var page keypage.Page
	var sources, targets []featureColumn
	for _, s := range sourcesOnPage {
		p := features.Resolve(s.file, registry.All())
		sources = append(sources, featureColumn{s.title, p, p.Sources[0]})
	}
	for _, g := range targetsOnPage {
		p := features.Resolve(api.Pipeline{Targets: map[string]api.PipelineTarget{"t": {URL: g[1] + "://"}}}, registry.All())
		targets = append(targets, featureColumn{g[0], p, p.Targets[0]})
	}
	addFeatureTable(&page, "Sources", sources)
	addFeatureTable(&page, "Targets", targets)

	page.Compare(t, "reference/what-works-with-what.md", "go test ./internal/test/e2e/pipelines -run PageOfFeatures -update")
}

type featureColumn struct {
	title    string
	pipeline *features.Pipeline
	part     *features.Part
}

// addFeatureTable adds a row for each feature that does not work in all columns.
func addFeatureTable(page *keypage.Page, title string, columns []featureColumn) {
	header := []string{"feature"}
	for _, c := range columns {
		header = append(header, c.title)
	}
	page.AddTable(title, header...)

	words := map[features.Verdict]string{features.Works: "yes", features.HasNoEffect: "warns", features.IsRefused: "no"}
	for _, f := range features.All {
		row := []string{fmt.Sprintf("[%s](../%s)", f.Name, f.Page)}
		for _, c := range columns {
			row = append(row, words[c.pipeline.VerdictOf(f, c.part)])
		}
		if f.Page != "" && strings.Join(row[1:], "") != strings.Repeat("yes", len(columns)) {
			page.AddRow(row...)
		}
	}
}
