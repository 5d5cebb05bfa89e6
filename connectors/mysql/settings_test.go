package mysql

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/mysql/internal/config"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
)

func TestTasksReloadTablesUnderEitherClassName(t *testing.T) {
	definition, err := Source.Definition()
	if err != nil {
		t.Fatal(err)
	}

	for _, class := range []string{"mysql", "io.debezium.connector.mysql.MySqlConnector"} {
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

		if !s.ResendsAfterDDL(schema.ToCDC(schema.TableID{Database: "shop", Name: "t"}), s.ReadsRows) {
			t.Errorf("%s does not send the table again", class)
		}
	}
}
