package broker

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kadm"
)

func TestTheSeriesOfGroupsAreBounded(t *testing.T) {
	t.Parallel()
	metrics := prometheus.NewRegistry()
	b := startBrokerWithMetrics(t, Config{DataDir: t.TempDir()}, metrics)
	admin := newAdmin(t, b)
	wide, narrow := kadm.Offsets{}, kadm.Offsets{}
	for i := range maxTopicsOfGroup + 2 {
		name := fmt.Sprintf("t%02d", i)
		createTopic(t, b, name, 1)
		wide.AddOffset(name, 0, 0, -1)
	}
	produceNumbered(t, b, "t20", 0, 3)
	produceNumbered(t, b, "t21", 0, 4)
	narrow.AddOffset("t20", 0, 1, -1)

	groups := map[string]kadm.Offsets{"a-wide": wide, "a-\xff": narrow, strings.Repeat("a", 300): narrow}
	for i := range maxShownGroups {
		groups[fmt.Sprint("g", i)] = narrow
	}
	var commits sync.WaitGroup
	for id, offsets := range groups {
		commits.Go(func() {
			if err := admin.CommitAllOffsets(t.Context(), id, offsets); err != nil {
				t.Errorf("committing for %.20q: %v", id, err)
			}
		})
	}
	commits.Wait()

	families, err := metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	counts, sums := map[string]int{}, map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			name := strings.TrimPrefix(family.GetName(), "penstock_broker_")
			counts[name]++
			sums[name] += m.GetGauge().GetValue()
		}
	}
	const narrowGroups = maxShownGroups - 1
	got := fmt.Sprint(counts["group_members"], counts["group_lag_records"], sums["group_lag_records"], sums["groups_omitted"])
	if want := fmt.Sprint(maxShownGroups, narrowGroups+maxTopicsOfGroup+1, 2*narrowGroups+7, 3); got != want {
		t.Errorf("groups, series of lag, their sum and omitted groups are %s, want %s", got, want)
	}
}
