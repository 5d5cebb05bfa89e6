package schema_test

import (
	"testing"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:slowrace These tests mostly compute in one goroutine.
//tier:full These tests go through many cases on real servers.

func TestMain(m *testing.M) {
	schema.DecodeTableMap = values.DecodeTableMap
	testenv.Main(m)
}
