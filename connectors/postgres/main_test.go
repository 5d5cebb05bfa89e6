package postgres_test

import (
	"testing"

	"github.com/penstockio/penstock/internal/testenv"
)

//tier:slowrace These tests go through long lists of cases.

func TestMain(m *testing.M) {
	testenv.Main(m)
}
