package postgres_test

import (
	"testing"

	"github.com/penstockio/penstock/internal/testenv"
)

func TestMain(m *testing.M) {
	testenv.Main(m)
}
