package broker

import (
	"cmp"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/sharegroup"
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
		"Records after the offsets that a group has committed, or that a share group has not finished. "+
			"Partitions without an offset do not count.",
		[]string{"group", "topic"}, nil)
	groupDelayed = prometheus.NewDesc("penstock_broker_group_delayed_messages",
		"Messages of a share group that wait for their time. They count as lag.", []string{"group"}, nil)
	groupDeadLetters = prometheus.NewDesc("penstock_broker_group_dead_letters",
		"Messages that a share group has given up, and that can be replayed.", []string{"group"}, nil)
	omittedGroups = prometheus.NewDesc("penstock_broker_groups_omitted",
		"Groups that have no series, because there are too many or because of their names.", nil, nil)
)

// groupCollector measures consumer groups and share groups when it is asked.
type groupCollector struct{ *Broker }

// Describe implements [prometheus.Collector].
func (groupCollector) Describe(descs chan<- *prometheus.Desc) {
	descs <- groupMembers
	descs <- groupLag
	descs <- groupDelayed
	descs <- groupDeadLetters
	descs <- omittedGroups
}

// Collect implements [prometheus.Collector].
func (c groupCollector) Collect(values chan<- prometheus.Metric) {
	c.mu.Lock()
	isRunning := c.phase == running
	c.mu.Unlock()
	if !isRunning {
		return
	}

	groups := c.listGroups()
	shown, partitions := 0, 0
	for _, g := range groups {
		if shown == maxShownGroups || partitions >= maxLagPartitions {
			break
		}
		if len(g.ID) > maxGroupLabelBytes || !utf8.ValidString(g.ID) {
			continue
		}

		lags, measured := c.lagsOf(g)
		for name, lag := range lags {
			values <- prometheus.MustNewConstMetric(groupLag, prometheus.GaugeValue, float64(lag), g.ID, name)
		}
		values <- prometheus.MustNewConstMetric(groupMembers, prometheus.GaugeValue, float64(g.Members), g.ID)
		if g.shared != nil {
			values <- prometheus.MustNewConstMetric(groupDelayed, prometheus.GaugeValue, float64(g.shared.Delayed), g.ID)
			values <- prometheus.MustNewConstMetric(groupDeadLetters, prometheus.GaugeValue, float64(g.shared.DeadLetters), g.ID)
		}
		shown, partitions = shown+1, partitions+measured
	}
	values <- prometheus.MustNewConstMetric(omittedGroups, prometheus.GaugeValue, float64(len(groups)-shown))
}

// measuredGroup is a group of either type.
type measuredGroup struct {
	ID      string
	Members int
	shared  *sharegroup.Description // nil for a consumer group
}

// listGroups returns all groups. Those with members come first, and then it goes by their ids.
func (c groupCollector) listGroups() (groups []measuredGroup) {
	isShared := map[string]bool{}
	for _, g := range c.shareGroups.List() {
		groups, isShared[g.ID] = append(groups, measuredGroup{g.ID, g.MemberCount, &g}), true
	}
	for _, g := range c.groups.List(nil) {
		if !isShared[g.ID] { // two series with the same labels would spoil the whole answer
			groups = append(groups, measuredGroup{ID: g.ID, Members: g.Members})
		}
	}

	slices.SortFunc(groups, func(a, b measuredGroup) int {
		return cmp.Or(min(b.Members, 1)-min(a.Members, 1), cmp.Compare(a.ID, b.ID))
	})
	return groups
}

// lagsOf returns the lag of a group by the label of each topic, and how many partitions it has measured.
func (c groupCollector) lagsOf(g measuredGroup) (lags map[string]int64, partitions int) {
	lags = map[string]int64{}
	if g.shared != nil {
		var byID map[topic.ID]int64
		byID, partitions = c.shareGroups.Lags(g.ID)
		for id, lag := range byID {
			if t := c.topics.GetByID(id); t != nil {
				lags[t.Name] = lag
			}
		}
	} else {
		for id, offsets := range c.groups.FetchAllOffsets(g.ID) {
			if t := c.topics.GetByID(id); t != nil {
				lags[t.Name] = c.lagIn(t, offsets)
				partitions += len(offsets)
			}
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
