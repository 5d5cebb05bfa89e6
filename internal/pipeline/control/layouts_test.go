package control

import (
	"fmt"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

func TestLayoutsGoToSinksByTheNamesThatThoseKnow(t *testing.T) {
	rules := []api.TableRule{
		{Match: "a*", SortBy: []string{"x"}},
		{Match: "eu", To: "all"},
		{Match: "us", To: "all", PartitionBy: []string{"month(at)"}},
		{Match: "*"},
	}

	ofSinks, ofSource := encodeLayouts(rules), encodeRules(api.Pipeline{Tables: rules})

	const want = `[{"match":"all","partition_by":["month(at)"]},{"match":"all"},{"match":"a*","sort_by":["x"]},{"match":"*"}]`
	if ofSinks != want || strings.Contains(ofSource, "_by") || encodeLayouts(rules[3:]) != "" {
		t.Errorf("the sinks get %s, and the source %s", ofSinks, ofSource)
	}
}

func TestATargetWithoutLayoutsIgnoresThemAndRefusesAFreshness(t *testing.T) {
	configs, layoutErr := compile(t, strings.Replace(file, "match: orders", "match: orders, sort_by: [id]", 1))
	_, freshnessErr := compile(t, strings.Replace(file, "tasks: 2", "freshness: 1m", 1))

	if layoutErr != nil || configs["lake"][tablestream.LayoutsKey] != "" {
		t.Errorf("the sink gets %v, %v", configs["lake"], layoutErr)
	}
	if !strings.Contains(fmt.Sprint(freshnessErr), "freshness is not supported by a target with files://") {
		t.Errorf("a freshness gives %v", freshnessErr)
	}
}

func TestMalformedLayoutsAreRefused(t *testing.T) {
	for _, c := range []struct {
		rule            api.TableRule
		freshness, want string
	}{
		{rule: api.TableRule{PartitionBy: []string{"week(at)"}}, want: `in rule 1, partition_by: "week(at)" is none of`},
		{rule: api.TableRule{PartitionBy: []string{"bucket(id", "16)"}}, want: `"bucket(id" is none of`},
		{rule: api.TableRule{PartitionBy: []string{"bucket(id, 0)"}}, want: "is none of"},
		{rule: api.TableRule{PartitionBy: []string{"year(at)", "day(at)"}}, want: `the column "at" twice`},
		{rule: api.TableRule{SortBy: []string{"at desc"}}, want: "in ascending order"},
		{rule: api.TableRule{SortBy: []string{"day(at)"}}, want: "by whole columns"},
		{freshness: "60", want: "targets.lake.freshness: it must be a time from 1s to 1h"},
		{freshness: "2h", want: "or auto"},
		{rule: api.TableRule{Freshness: "auto"}, want: "in rule 1, freshness: it must be a time"},
	} {
		p := api.Pipeline{Tables: []api.TableRule{c.rule}, Targets: map[string]api.PipelineTarget{"lake": {Freshness: c.freshness}}}

		if err := pipelinefile.Check(p); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v gives %v, want %s", c, err, c.want)
		}
	}
}
