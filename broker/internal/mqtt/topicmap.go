package mqtt

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttfilter"
)

// Route says that the messages whose names match a filter are in a topic.
type Route struct{ Filter, Topic string }

// TopicMap is a list of routes. The first one that matches a name counts, and a name without any can't be used.
type TopicMap []Route

// ParseTopicMap parses a list such as devices/+/commands=>commands,devices/#=>telemetry.
func ParseTopicMap(text string) (TopicMap, error) {
	if strings.TrimSpace(text) == "" {
		return nil, errors.New("it is empty, so no client could do anything: want FILTER=>TOPIC, such as devices/#=>devices")
	}

	var m TopicMap
	for item := range strings.SplitSeq(text, ",") {
		filter, name, hasArrow := strings.Cut(item, "=>")
		r := Route{strings.TrimSpace(filter), strings.TrimSpace(name)}
		switch {
		case !hasArrow:
			return nil, fmt.Errorf("%.100q is not FILTER=>TOPIC, such as devices/#=>devices", item)
		case !isFilter(r.Filter) || strings.HasPrefix(r.Filter, sharePrefix):
			return nil, fmt.Errorf("%.100q is no topic filter: + and # must be whole levels, and # the last one", r.Filter)
		case topic.CheckName(r.Topic) != nil:
			return nil, fmt.Errorf("%.300q is no topic name: it needs 1 to %d of a-z, A-Z, 0-9, '.', '_' and '-'", r.Topic, topic.MaxNameLength)
		case m.find(r.Filter) >= 0:
			return nil, fmt.Errorf("%s has no effect after %s: put it first", r.Filter, m[m.find(r.Filter)].Filter)
		}
		m = append(m, r)
	}
	return m, nil
}

// find returns the index of the route for a name, or of the first that has all names of a filter; -1 if there is none.
func (m TopicMap) find(name string) int {
	return slices.IndexFunc(m, func(r Route) bool { return mqttfilter.Covers(r.Filter, name) })
}

// routesOf returns the indexes of the routes that may have names of a filter.
func (m TopicMap) routesOf(filter string) (found []int) {
	for i, r := range m {
		if mqttfilter.Overlap(r.Filter, filter) {
			found = append(found, i)
		}
		if mqttfilter.Covers(r.Filter, filter) {
			break
		}
	}
	return found
}

// topics returns the names of the topics, sorted.
func (m TopicMap) topics() (names []string) {
	for _, r := range m {
		names = append(names, r.Topic)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// routeIn returns the route for a name if that leads to a topic, and otherwise -1. So whoever may write to a topic can only
// publish the names that belong to it.
func (m TopicMap) routeIn(topicName, name string) int {
	if i := m.find(name); i >= 0 && m[i].Topic == topicName && isName(name) {
		return i
	}
	return -1
}

// nameOfKey returns the name for a key that is no name itself. The key takes the place of the first wildcard in the topic's first
// filter, and a # at the end is left out.
func (m TopicMap) nameOfKey(topicName, key string) string {
	filter := m[slices.IndexFunc(m, func(r Route) bool { return r.Topic == topicName })].Filter
	if i := strings.IndexAny(filter, "+#"); i >= 0 && key != "" {
		if filter[i] == '#' {
			return filter[:i] + key
		}
		return filter[:i] + key + strings.TrimSuffix(filter[i+1:], "/#")
	}
	if filter == "#" {
		return topicName
	}
	return strings.TrimSuffix(filter, "/#")
}

func isWithinLimits(text string) bool {
	return len(text) <= maxTopicBytes && strings.Count(text, "/") < maxLevels
}

func isName(text string) bool   { return isWithinLimits(text) && mqttfilter.IsName(text) }
func isFilter(text string) bool { return isWithinLimits(text) && mqttfilter.IsFilter(text) }
