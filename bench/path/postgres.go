package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// postgresSection is debeziumSection for PostgreSQL, with the same table.
func postgresSection(rows int, peers ...string) error {
	server, err := startPostgres()
	if err != nil {
		return err
	}
	defer server.Stop()

	if err := createPostgresTable(server, rows); err != nil {
		return err
	}
	return debeziumSection(postgresDatabase(server), rows, peers...)
}

func startPostgres() (*testenv.Postgres, error) {
	return testenv.StartDefaultPostgres("shared_buffers=512MB", "max_wal_size=4GB")
}

// startTwoPostgres starts a source and a target.
func startTwoPostgres() (from, to *testenv.Postgres, stop func(), err error) {
	if from, err = startPostgres(); err != nil {
		return nil, nil, nil, err
	}
	if to, err = startPostgres(); err != nil {
		from.Stop()
		return nil, nil, nil, err
	}
	return from, to, func() { to.Stop(); from.Stop() }, nil
}

// createPostgresTable is createTable for PostgreSQL.
func createPostgresTable(server *testenv.Postgres, rows int) error {
	return postgresDatabase(server).exec(
		"create schema shop",
		`create table shop.orders (id int primary key, customer int not null, status varchar(20) not null,
			amount decimal(10,2) not null, note varchar(60), created timestamp(0) not null, updated timestamptz(0),
			quantity smallint not null, weight float8, region char(2) not null)`,
		fmt.Sprintf(`insert into shop.orders
			select i, i %% 50000, ('{new,paid,shipped,returned}'::text[])[1 + i %% 4], (i %% 100000) / 100.0,
				'note for order number ' || i,
				timestamp '2026-01-01' + i * interval '1 s', timestamp '2026-01-01' + i * interval '1 s', i %% 100, round(i / 7.0, 4),
				('{DE,US,FR}'::text[])[1 + i %% 3] from generate_series(1, %d) i`, rows),
		"vacuum analyze shop.orders",
		"checkpoint",
	)
}

func postgresDatabase(server *testenv.Postgres) database {
	d := database{name: "PostgreSQL", plugin: "postgres", createLike: "create table shop.changes (like shop.orders including all)"}

	d.config = func(string) map[string]string {
		name := "bench" + strconv.Itoa(testenv.FreePort())
		return map[string]string{
			"connector.class":             "io.debezium.connector.postgresql.PostgresConnector",
			"database.hostname":           "127.0.0.1",
			"database.port":               strconv.Itoa(server.Port),
			"database.user":               testenv.PostgresUser,
			"database.password":           testenv.PostgresPassword,
			"database.dbname":             "postgres",
			"topic.prefix":                "shop",
			"plugin.name":                 "pgoutput",
			"slot.name":                   name,
			"publication.name":            name,
			"publication.autocreate.mode": "filtered",
		}
	}

	d.connect = func() (func(string) error, func(), error) {
		ctx := context.Background()
		conn, err := pgconn.Connect(ctx, server.URL("postgres"))
		exec := func(statement string) error { return conn.Exec(ctx, statement).Close() }
		return exec, func() { _ = conn.Close(ctx) }, err
	}
	return d
}
