package config

import (
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// NamingEntry is an entry of field.types, topic.index.map, topic.key.ignore or topic.schema.ignore.
type NamingEntry struct {
	Key, Text string
	Target    string // a topic, in field.types also an index; empty for all
	Path      string // of the field; empty outside of field.types
}

// Subject returns the subject of a condition about the entry.
func (e NamingEntry) Subject() connectapi.Subject {
	return connectapi.Subject{Setting: e.Key, Topic: e.Target, Column: e.Path}
}

// NamingEntries returns the entries of all those settings, sorted.
func (s *Settings) NamingEntries() []NamingEntry {
	var entries []NamingEntry
	for _, topic := range s.TopicKeyIgnore {
		entries = append(entries, NamingEntry{Key: "topic.key.ignore", Text: topic, Target: topic})
	}
	for _, topic := range s.TopicSchemaIgnore {
		entries = append(entries, NamingEntry{Key: "topic.schema.ignore", Text: topic, Target: topic})
	}
	for topic, index := range s.IndexByTopic {
		entries = append(entries, NamingEntry{Key: IndexMapKey, Text: topic + ":" + index, Target: topic})
	}
	for field, name := range s.ChosenTypes {
		entries = append(entries, NamingEntry{
			Key:    FieldTypesKey,
			Text:   strings.TrimPrefix(field.Index+":"+field.Path+":"+name, ":"),
			Target: field.Index,
			Path:   field.Path,
		})
	}

	slices.SortFunc(entries, func(a, b NamingEntry) int { return strings.Compare(a.Key+a.Text, b.Key+b.Text) })
	return entries
}
