package pipelinefile

import (
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
	"github.com/penstockio/penstock/rest/api"
)

// Reading is the way in which a pipeline gets the rows of its source.
type Reading int

// The ways of reading.
const (
	FromLog       Reading = iota + 1 // the source tells its changes, as in a binlog, a WAL or a change stream
	ByPolling                        // its tables are read again and again
	Once                             // penstock copy reads its tables once
	FromTopics                       // the source is kafka://
	FromConnector                    // the pipeline runs a source connector of the user's, and reads its topics
)

// Kind says what sort of pipeline a file describes.
type Kind struct {
	Reading      Reading // all servers have the same
	HasServers   bool    // the file has the key sources
	IsConsistent bool    // a copy has one reader, which reads all tables in one transaction

	isCopy        bool
	skipsSnapshot bool
}

// KindOf returns the kind of a pipeline.
func KindOf(p api.Pipeline) Kind {
	source := FirstSource(p)
	polls := source.Changes == pollspec.Poll

	setting := source.Config[copies.Key] // with which released clients mark a copy
	k := Kind{Reading: FromLog, HasServers: HasServers(p), isCopy: p.Copy.Step != "" || polls && setting != ""}
	k.IsConsistent = k.isCopy && (p.Copy.IsConsistent || setting == copies.Alone)
	k.skipsSnapshot = p.Copy.SkipsSnapshot

	switch {
	case len(source.Connector) > 0:
		k.Reading = FromConnector
	case strings.HasPrefix(strings.ToLower(source.URL), KafkaURL):
		k.Reading = FromTopics
	case k.isCopy:
		k.Reading = Once
	case polls:
		k.Reading = ByPolling
	}
	return k
}

// IsCopy reports whether the pipeline is that of penstock copy.
func (k Kind) IsCopy() bool { return k.isCopy }

// Polls reports whether the pipeline does without its source's log. A copy does too.
func (k Kind) Polls() bool { return k.Reading == ByPolling || k.Reading == Once }

// ReadsTopics reports whether the source is topics, or a connector.
func (k Kind) ReadsTopics() bool { return k.Reading == FromTopics || k.HasConnector() }

// HasConnector reports whether the pipeline runs a source connector of the user's.
func (k Kind) HasConnector() bool { return k.Reading == FromConnector }

// CopySetting returns the value that the source's plugin gets for [copies.Key].
func (k Kind) CopySetting() string {
	switch {
	case k.IsConsistent:
		return copies.Alone
	case k.skipsSnapshot:
		return copies.WithoutSnapshot
	case k.isCopy:
		return copies.InParallel
	}
	return ""
}
