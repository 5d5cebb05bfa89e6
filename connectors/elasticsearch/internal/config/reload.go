package config

import (
	"cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// ReloadInfix stands between the served name and the id of a reload in the name of a new index.
const ReloadInfix = "-reload-"

// ReloadSuffix returns what follows the served name in the name of a new index, or "" outside of a reload.
func (s *Settings) ReloadSuffix() string {
	if s.ReloadID == "" {
		return ""
	}
	return ReloadInfix + s.ReloadID
}

// SinkName returns the name of the connector. In a reload, it returns that of the connector that is reloaded.
func (s *Settings) SinkName() string { return cmp.Or(s.Raw[connectapi.RebuildOfKey], s.Raw["name"]) }

// IsSnapshotReload reports whether the connector does a reload from a snapshot of its source.
func (s *Settings) IsSnapshotReload() bool { return s.Raw[connectapi.RebuildSourceKey] != "" }

// ReloadCommand returns the command that rebuilds the indices from their topics.
func (s *Settings) ReloadCommand() string { return "penstock connector reload " + s.SinkName() }

// SnapshotReloadCommand returns the command that rebuilds them from a snapshot.
func (s *Settings) SnapshotReloadCommand() string { return s.ReloadCommand() + " --from-snapshot auto" }

// RebuildAdvice returns the sentences that tell users how to rebuild an index.
func (s *Settings) RebuildAdvice() string {
	if s.KeepsEachChange() {
		return "To rebuild it from what its topic still has, run `" + s.ReloadCommand() + "`"
	}
	return "To rebuild it from the table of a database, run `" + s.SnapshotReloadCommand() + "`. Without that option it is " +
		"rebuilt from the topic, which may have lost records to retention, or still have truncated rows and dropped columns"
}
