package schema_test

import (
	"testing"

	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
	"github.com/penstockio/penstock/internal/testenv"
)

//tier:slowrace These tests mostly compute in one goroutine.

func TestMain(m *testing.M) {
	schema.DecodeTableMap = values.DecodeTableMap
	testenv.Main(m)
}
