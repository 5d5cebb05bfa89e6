package elasticsearch

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/cluster"
	"github.com/penstockio/penstock/internal/shorten"
)

// Elasticsearch's limits for names, in bytes.
const (
	maxIndexName  = 255
	maxStreamPart = 100 // the dataset or the namespace of a data stream
)

// index returns the index, alias or data stream to which the records of a topic are written.
func (s *settings) index(topic string) (string, error) {
	name, err := s.servedName(topic)
	if err != nil || s.ReloadID == "" {
		return name, err
	}

	name += s.reloadSuffix()
	if len(name) > maxIndexName {
		return "", fmt.Errorf("the name of the new index %s has more than %d bytes", name, maxIndexName)
	}
	return name, nil
}

// servedName returns the name under which users search the documents of a topic.
func (s *settings) servedName(topic string) (string, error) {
	if s.resourceByTopic != nil {
		name, isMapped := s.resourceByTopic[topic]
		if !isMapped {
			return "", fmt.Errorf("topic %q is missing in %s", topic, resourceMappingKey)
		}
		return name, nil
	}

	name := cmp.Or(s.indexByTopic[topic], strings.ReplaceAll(s.IndexName, "${topic}", topic))
	if s.writeOp == cluster.OpCreate {
		namespace := strings.ReplaceAll(s.StreamNamespace, "${topic}", topic)
		name = s.StreamType + "-" + s.StreamDataset + "-" + shorten.Cut(namespace, maxStreamPart)
	}

	name = indexNameOf(name)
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

// indexNameOf returns a name without what Elasticsearch refuses in its case, its beginning and its length.
func indexNameOf(name string) string {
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

type indexTopic struct{ index, topic string }

// servedNameOf returns the name under which users know an index that may come from any reload.
func servedNameOf(index string) string {
	served, _, _ := strings.Cut(index, reloadInfix)
	return served
}
