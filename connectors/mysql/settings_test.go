package mysql

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

func TestTasksReloadTablesOnlyUnderOurOwnClassName(t *testing.T) {
	definition, err := Source.Definition()
	if err != nil {
		t.Fatal(err)
	}

	for class, want := range map[string]bool{"mysql": true, "io.debezium.connector.mysql.MySqlConnector": false} {
		values := map[string]string{"connector.class": class, "database.hostname": "db", "database.user": "u", "topic.prefix": "p"}
		tasks, err := definition.Tasks(t.Context(), values, 1)
		if err != nil {
			t.Fatal(err)
		}

		cfg, err := connectapi.DecodeConfig[Config](definition.Config, tasks[0])
		if err != nil {
			t.Fatal(err)
		}
		s, err := config.New(cfg.Raw)
		if err != nil {
			t.Fatal(err)
		}

		if got := s.Reloads(schema.TableID{Database: "shop", Name: "t"}); got != want {
			t.Errorf("%s: got %v, want %v", class, got, want)
		}
	}
}
