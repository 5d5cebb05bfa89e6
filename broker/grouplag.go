package broker

import (
	"cmp"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/group"
	"github.com/penstockio/penstock/broker/topic"
)

// These bound the series of groups, and the work for them. Any client can make up groups.
const (
	maxShownGroups     = 500
	maxTopicsOfGroup   = 20 // with a series of their own
	maxGroupLabelBytes = 256
	maxLagPartitions   = 100_000 // after so many, no further group is measured
)

// otherTopics is the label of a group's topics without a series of their own. No topic can have this name.
const otherTopics = "(other)"

var (
	groupMembers = prometheus.NewDesc("penstock_broker_group_members", "Members of a group.", []string{"group"}, nil)
	groupLag     = prometheus.NewDesc("penstock_broker_group_lag_records",
		"Records after the offsets that a group has committed. Partitions without a committed offset do not count.",
		[]string{"group", "topic"}, nil)
	omittedGroups = prometheus.NewDesc("penstock_broker_groups_omitted",
		"Groups that have no series, because there are too many or because of their names.", nil, nil)
)

// groupCollector measures consumer groups when it is asked.
type groupCollector struct{ *Broker }

// Describe implements [prometheus.Collector].
func (groupCollector) Describe(descs chan<- *prometheus.Desc) {
	descs <- groupMembers
	descs <- groupLag
	descs <- omittedGroups
}

// Collect implements [prometheus.Collector]. Groups with members come first, and then it goes by their ids.
func (c groupCollector) Collect(values chan<- prometheus.Metric) {
	c.mu.Lock()
	isRunning := c.phase == running
	c.mu.Unlock()
	if !isRunning {
		return
	}

	groups := c.groups.List(nil)
	rank := func(g group.Listing) int {
		if g.State == group.Empty {
			return 1
		}
		return 0
	}
	slices.SortFunc(groups, func(a, b group.Listing) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.ID, b.ID)) })

	shown, partitions := 0, 0
	for _, g := range groups {
		if shown == maxShownGroups || partitions >= maxLagPartitions {
			break
		}
		if len(g.ID) > maxGroupLabelBytes || !utf8.ValidString(g.ID) {
			continue
		}

		lags, measured := c.lagsOf(g.ID)
		for name, lag := range lags {
			values <- prometheus.MustNewConstMetric(groupLag, prometheus.GaugeValue, float64(lag), g.ID, name)
		}
		values <- prometheus.MustNewConstMetric(groupMembers, prometheus.GaugeValue, float64(g.Members), g.ID)
		shown, partitions = shown+1, partitions+measured
	}
	values <- prometheus.MustNewConstMetric(omittedGroups, prometheus.GaugeValue, float64(len(groups)-shown))
}

// lagsOf returns the lag of a group by the label of each topic, and how many partitions it has measured.
func (c groupCollector) lagsOf(groupID string) (lags map[string]int64, partitions int) {
	lags = map[string]int64{}
	for id, offsets := range c.groups.FetchAllOffsets(groupID) {
		if t := c.topics.GetByID(id); t != nil {
			lags[t.Name] = c.lagIn(t, offsets)
			partitions += len(offsets)
		}
	}

	if len(lags) > maxTopicsOfGroup {
		for _, name := range slices.Sorted(maps.Keys(lags))[maxTopicsOfGroup:] {
			lags[otherTopics] += lags[name]
			delete(lags, name)
		}
	}
	return lags, partitions
}

func (c groupCollector) lagIn(t *topic.Topic, offsets map[int32]group.OffsetAndMetadata) (lag int64) {
	for partition, committed := range offsets {
		q, exists := t.Queue(partition)
		if !exists || committed.Offset < 0 {
			continue
		}
		if bounds, err := c.store.Bounds(q); err == nil {
			lag += max(bounds.HighWatermark-max(committed.Offset, bounds.LogStart), 0)
		}
	}
	return lag
}
