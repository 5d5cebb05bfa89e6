package postgres

import (
	"errors"
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
)

func TestExportedConfigHasTheKeysThatTheTaskReads(t *testing.T) {
	exported, exportedErr := connectapi.ConfigOf[Config]()
	read, readErr := connectapi.ConfigOf[config.Config]()
	if err := errors.Join(exportedErr, readErr); err != nil {
		t.Fatal(err)
	}

	if !slices.EqualFunc(exported.Keys(), read.Keys(), func(a, b connectapi.ConfigKey) bool { return a.Name == b.Name }) {
		t.Errorf("it has %v, but the task reads %v", exported.Keys(), read.Keys())
	}
}
