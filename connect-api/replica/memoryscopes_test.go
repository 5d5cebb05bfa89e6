package replica_test

import (
	"context"
	"maps"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

func isInScope(s *replica.Step, row replicatest.Row) bool {
	if s.Scope == nil {
		return true
	}
	text, isSet := row[s.Table.Columns[s.Scope.Column].Name]
	return isSet && s.Scope.HasText(s.Scope.Column, []byte(text)) || !isSet && s.Scope.HasNull
}

func (t *memoryTable) replaceScope(s *replica.Step, staged *memoryTable) {
	maps.DeleteFunc(t.rows, func(_ string, row replicatest.Row) bool { return isInScope(s, row) })
	for key, row := range staged.rows {
		if !isInScope(s, row) || t.rows[key] != nil {
			panic("the staging table has the row " + key + " outside its scope")
		}
		t.rows[key] = maps.Clone(row)
	}
}

func (m *memory) ScanScope(
	ctx context.Context, t *replica.Table, columns []replica.Column, _ *replica.Scope, emit func(*tablescan.Row) error,
) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return removingMemory{loadingMemory{m}}.Scan(ctx, t, columns, nil, emit)
}
