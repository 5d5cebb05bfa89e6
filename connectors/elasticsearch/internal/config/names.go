package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/searchtarget"
	"github.com/penstockio/penstock/internal/limits/shorten"
)

// Elasticsearch's limits for names, in bytes.
const (
	maxIndexName  = 255
	maxStreamPart = 100 // the dataset or the namespace of a data stream
)

// Index returns the index, alias or data stream to which the records of a topic are written.
func (s *Settings) Index(topic string) (string, error) {
	name, err := s.ServedName(topic)
	if err != nil || s.ReloadID == "" {
		return name, err
	}

	name += s.ReloadSuffix()
	if len(name) > maxIndexName {
		return "", fmt.Errorf("the name of the new index %s has more than %d bytes", name, maxIndexName)
	}
	return name, nil
}

// ServedName returns the name under which users search the documents of a topic.
func (s *Settings) ServedName(topic string) (string, error) {
	if s.ResourceByTopic != nil {
		name, isMapped := s.ResourceByTopic[topic]
		if !isMapped {
			return "", fmt.Errorf("topic %q is missing in %s", topic, ResourceMappingKey)
		}
		return name, nil
	}

	name := cmp.Or(s.IndexByTopic[topic], strings.ReplaceAll(s.IndexName, "${topic}", topic))
	if s.WriteOp == cluster.OpCreate {
		namespace := strings.ReplaceAll(s.StreamNamespace, "${topic}", topic)
		name = s.StreamType + "-" + s.StreamDataset + "-" + shorten.Cut(namespace, maxStreamPart)
	}

	name = IndexNameOf(name)
	switch name {
	case ".":
		return "dot", nil
	case "..":
		return "dotdot", nil
	case "":
		return "", fmt.Errorf("topic %q leaves nothing of the index's name", topic)
	}

	if err := checkIndexName(name); err != nil {
		return "", fmt.Errorf("topic %q: %w; rename it with index.name.format or the transform RegexRouter", topic, err)
	}
	return name, nil
}

// IndexNameOf returns a name without what Elasticsearch refuses in its case, its beginning and its length.
func IndexNameOf(name string) string {
	return shorten.Cut(strings.TrimLeft(strings.ToLower(name), "-_+"), maxIndexName)
}

func checkIndexName(name string) error {
	isForbidden := func(r rune) bool { return r <= ' ' || strings.ContainsRune(`\/*?"<>|,#:`, r) }
	if i := strings.IndexFunc(name, isForbidden); i >= 0 {
		return fmt.Errorf("Elasticsearch refuses the name %q for its %q", name, name[i]) //nolint:staticcheck // a name
	}
	return nil
}

// parseTopicMap reads entries of the form topic:name.
func parseTopicMap(entries []string) (map[string]string, error) {
	names := map[string]string{}
	for _, entry := range entries {
		topic, name, _ := strings.Cut(entry, ":")
		topic, name = strings.TrimSpace(topic), strings.TrimSpace(name)
		if topic == "" || name == "" {
			return nil, fmt.Errorf("%q is not of the form topic:index", entry)
		}
		if err := checkIndexName(name); err != nil {
			return nil, err
		}
		names[topic] = name
	}
	return names, nil
}

// ServedNameOf returns the name under which users know an index that may come from any reload.
func ServedNameOf(index string) string {
	served, _, _ := strings.Cut(index, ReloadInfix)
	return served
}

// KnownIndices returns the indices that the connector will use, as far as its configuration tells.
func (s *Settings) KnownIndices() []string {
	if s.IsEnabled {
		return []string{searchtarget.StateIndex}
	}

	topics := s.Topics()
	if s.ResourceByTopic != nil {
		topics = slices.Collect(maps.Keys(s.ResourceByTopic))
	} else if s.Shape.MayRename() {
		return nil
	}

	indices := map[string]bool{}
	for _, topic := range topics {
		if served, err := s.ServedName(topic); err == nil {
			indices[served] = true
			indices[served+s.ReloadSuffix()] = true
		}
	}
	return slices.Sorted(maps.Keys(indices))
}

// MissingResourceError returns the error for a target that must exist, and does not.
func MissingResourceError(name string) error {
	return connectapi.ConfigError(ResourceMappingKey,
		fmt.Errorf("there is no index, alias or data stream %s, and with external.resource.usage none is created", name))
}
