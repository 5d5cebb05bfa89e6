package service

import (
	"maps"
	"slices"
	"sync"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/worker/topics"
)

// reportedTables keeps the tables of each connector by their topics, until one of its tasks reports again. Several loops
// observe a flow many times a second, which must not cost time for each table. It is safe for concurrent use.
type reportedTables struct {
	mu          sync.Mutex
	byConnector map[string]mergedReports
}

type mergedReports struct {
	reports []*topics.TableReport
	tables  map[string]connectapi.TableStatus
}

// of returns the tables in the readable reports of a connector's tasks, or nil if there is no report. The result must not
// be changed.
func (r *reportedTables) of(connector string, reports []*topics.TableReport) map[string]connectapi.TableStatus {
	r.mu.Lock()
	defer r.mu.Unlock()

	if known := r.byConnector[connector]; slices.Equal(known.reports, reports) {
		return known.tables
	}

	var merged map[string]connectapi.TableStatus
	for _, report := range reports {
		tables, _ := report.Tables()
		if merged == nil {
			merged = make(map[string]connectapi.TableStatus, len(tables))
		}
		for _, table := range tables {
			if other, isShared := merged[table.Topic]; !isShared || table.Barrier > other.Barrier { // it has just moved
				merged[table.Topic] = table
			}
		}
	}

	if r.byConnector == nil {
		r.byConnector = map[string]mergedReports{}
	}
	r.byConnector[connector] = mergedReports{reports, merged}
	return merged
}

// forgetDeleted forgets the connectors that no longer exist.
func (r *reportedTables) forgetDeleted(configs *topics.Config) {
	r.mu.Lock()
	defer r.mu.Unlock()

	maps.DeleteFunc(r.byConnector, func(name string, _ mergedReports) bool {
		_, exists := configs.Get(name)
		return !exists
	})
}
