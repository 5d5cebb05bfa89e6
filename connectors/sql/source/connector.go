package source

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/wait"
)

// Source is the connector jdbc-source.
var Source = connectapi.Source[Config]{
	Info: connectapi.Info{
		Name:         "jdbc-source",
		Version:      "1.0.0",
		Capabilities: capabilities,
		Doc:          "Polls tables or a query of an SQL database: all rows each time, or those with a new id or timestamp.",
		Aliases:      []string{"io.confluent.connect.jdbc.JdbcSourceConnector", "io.aiven.connect.jdbc.JdbcSourceConnector"},
		Metrics: []connectapi.Metric{
			{Name: rowsMetric, Unit: "records", Help: "Rows that were read, by table.", Counter: true},
		},
		OtherKeys: otherKeys,
	},
	Validate:     validate,
	Tasks:        tasks,
	Watch:        watch,
	AlterOffsets: checkOffsets,
	ExactlyOnce:  Config.usesID, // a unique id makes each row a position (I1)
	Open:         open,
}

const rowsMetric = "rows_read"

// listingPatience is how long Tasks waits for a database that is away. Then the worker shows the connector as failed,
// and tries again. Tasks that exist go on.
const listingPatience = time.Minute

// openDatabase returns the database with a single connection, which is closed when it is not used for a while.
func openDatabase(cfg Config) (*sqldb.DB, error) {
	db, err := sqldb.OpenUnprepared(cfg.Config)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	db.SetConnMaxIdleTime(time.Minute)
	return db, nil
}

// checkFile returns an error if the file of an SQLite database does not exist. Connecting would create it.
func checkFile(db *sqldb.DB) error {
	if db.Dialect != sqldb.SQLite {
		return nil
	}
	_, err := os.Stat(db.Database())
	return err
}

// tasks deals the tables to the tasks in turn. Without tables there is one task, whose status says so.
func tasks(ctx context.Context, cfg Config, maxTasks int) ([]Config, error) {
	if cfg.query() != "" {
		return []Config{cfg}, nil
	}
	tables, err := awaitTables(ctx, cfg)
	if err != nil {
		return nil, err
	}

	configs := make([]Config, max(1, min(maxTasks, len(tables))))
	for i := range configs {
		var own []sqldb.TableName
		for j := i; j < len(tables); j += len(configs) {
			own = append(own, tables[j])
		}
		text, err := json.Marshal(own)
		if err != nil {
			return nil, err
		}
		configs[i] = cfg
		configs[i].TaskTables = string(text)
	}
	return configs, nil
}

func awaitTables(ctx context.Context, cfg Config) ([]sqldb.TableName, error) {
	db, err := openDatabase(cfg)
	if err != nil {
		return nil, err
	}
	defer func() { _ = db.Close() }()

	retries := wait.NewRetries(listingPatience, 2*time.Second)
	for {
		var all []listedTable
		err := withSession(ctx, db, cfg, func(s *session) (err error) {
			all, err = listTables(ctx, s)
			return err
		})
		if err == nil {
			return selectTables(cfg, db, all)
		}
		if sqldb.Classify(err) != sqldb.Away || !retries.Pause(ctx, 0) {
			return nil, err
		}
	}
}

// watch has the tables dealt anew at each interval at which the database answers. The worker restarts no task unless
// the result differs. A list of its own could miss a table that was gone just while Tasks looked.
func watch(ctx context.Context, cfg Config, changed func()) error {
	if cfg.query() != "" {
		return nil
	}
	db, err := openDatabase(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	db.SetMaxIdleConns(0)

	for wait.Sleep(ctx, cfg.TableInterval) {
		pingCtx, cancel := context.WithTimeout(ctx, listingPatience)
		if checkFile(db) == nil && db.PingContext(pingCtx) == nil {
			changed()
		}
		cancel()
	}
	return nil
}

// checkOffsets refuses offsets that no task could use.
func checkOffsets(_ context.Context, cfg Config, to []connectapi.Position, _ bool) (isComplete bool, err error) {
	for _, p := range to {
		if p.Offset == "" {
			continue
		}

		_, tableErr := p.Partition.Text(tableField)
		switch {
		case cfg.isBulk():
			return false, fmt.Errorf("mode=bulk has no offsets, so it can't go on at %s", p.Offset)
		case cfg.query() != "" && p.Partition != queryPartition:
			return false, fmt.Errorf("the partition of a query is %s, not %s", queryPartition, p.Partition)
		case cfg.query() == "" && tableErr != nil:
			return false, fmt.Errorf("the partition must be like %s, not %s", partitionOf("public.orders"), p.Partition)
		}

		at, err := parseOffset(p.Offset)
		if err != nil {
			return false, err
		}
		if !at.isSet(cfg) {
			return false, fmt.Errorf("the offset %s has nothing at which mode=%s could go on", p.Offset, cfg.Mode)
		}
	}
	return true, nil
}
