package mysql

import (
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

var _ sourcedb.Narrower = (*rangeScan)(nil)

// Dialect implements [sourcedb.Narrower].
func (*rangeScan) Dialect() string { return tablestream.MySQL }

// Narrow implements [sourcedb.Narrower].
func (s *rangeScan) Narrow(condition string) error { return s.chunker.Narrow(s.conn, condition) }
