package source

import (
	"cmp"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// When one of the merged tables is dropped or renamed, the stream gets another epoch, and the resync removes that table's rows
// from the targets. The definition counts such departures, so that each sink can name them, or ask its user first.

// noteDepartures compares the members of a stream with those that it had at the last call.
func (set *Streams) noteDepartures(s *tableStream) {
	former, names := s.shards, s.memberNames()
	if s.shards = names; !s.isMerged || !s.isSent {
		former = nil
	}

	// The catalog stores only tables. The departed ones have the count for a stream that has no member left.
	holders := slices.Clone(s.members[:min(len(s.members), 1)])
	for _, name := range former {
		if _, stays := slices.BinarySearchFunc(names, name, compareNames); stays {
			continue
		}
		s.departures = s.departures.With(name)
		if t := set.tables.byName[name]; t != nil && t.Stream == s.name {
			holders = append(holders, t)
		}
	}

	for _, t := range holders {
		if t.Departures.Count != s.departures.Count {
			t.Departures = s.departures
			set.tables.store.note(t)
		}
	}
}

// restoreDepartures gives each stream the latest departures that are stored with one of its tables.
func (set *Streams) restoreDepartures() {
	for _, t := range set.tables.bySerial {
		if t.Departures.Count == 0 {
			continue
		}
		if s := set.byTopic[set.topicOf(t.Stream)]; s != nil && t.Departures.Count > s.departures.Count {
			s.departures = t.Departures
		}
	}
}

// memberNames returns the sorted names of the members that may have sent rows.
func (s *tableStream) memberNames() (names []tablestream.Name) {
	for _, t := range s.members {
		if len(t.Columns) > 0 {
			names = append(names, t.Name)
		}
	}
	slices.SortFunc(names, compareNames)
	return names
}

func compareNames(a, b tablestream.Name) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Table, b.Table))
}
