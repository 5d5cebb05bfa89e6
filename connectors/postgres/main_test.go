package postgres_test

import (
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:slowrace These tests go through long lists of cases.
//tier:full These tests go through many cases on real servers.

func TestMain(m *testing.M) {
	testenv.Main(m)
}
