package mysql

import (
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

var _ cdc.Narrower = (*rangeScan)(nil)

// Dialect implements [cdc.Narrower].
func (*rangeScan) Dialect() string { return tablestream.MySQL }

// Narrow implements [cdc.Narrower].
func (s *rangeScan) Narrow(condition string) error { return s.chunker.Narrow(s.conn, condition) }
