package compat

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

const createScopedTables = `
	CREATE TABLE poll.readings (id INT, day DATE, n INT, PRIMARY KEY (id, day)) PARTITION BY RANGE (TO_DAYS(day)) (
		PARTITION january VALUES LESS THAN (TO_DAYS('2024-02-01')), PARTITION february VALUES LESS THAN (TO_DAYS('2024-03-01')),
		PARTITION march VALUES LESS THAN (TO_DAYS('2024-04-01')));
	INSERT INTO poll.readings VALUES (1, '2024-01-01', 1), (2, '2024-01-31', 2), (3, '2024-02-01', 3), (4, '2024-03-31', 4);

	USE shop;
	CREATE TABLE Orders (OrderID INT PRIMARY KEY, CustNo INT, Email VARCHAR(40), Details JSON, Remark VARCHAR(20));
	INSERT INTO Orders VALUES (1, 7, 'a@example.org', '{"address": {"city": "Oslo"}}', 'unlisted'), (2, 8, NULL, '{}', NULL);
	CREATE TABLE OrderItems (id INT PRIMARY KEY, unitPrice VARCHAR(9));
	INSERT INTO OrderItems VALUES (1, 'old');
	CREATE TABLE Invoices (id INT PRIMARY KEY);
	INSERT INTO Invoices VALUES (1);

	CREATE TABLE replica.stock (id INT PRIMARY KEY, n INT);
	INSERT INTO replica.stock SELECT seq, seq FROM seq_1_to_20;`

// scopeServer has one pipeline for each of these: a scope that waits for its load, column rules with a style of names, and an
// Iceberg table in a bucket.
type scopeServer struct {
	*copyServer
	bucket *bucket
}

// TestScopesColumnRulesAndBucketsContinue upgrades a [scopeServer]. Before that, it changes some rows of the source without the
// binlog. A target would only get those changes by reading the rows again, which only the scope may do.
func TestScopesColumnRulesAndBucketsContinue(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()

	store := func(t *testing.T, w workspace) {
		db := &mariaDB{}
		s := newScopeServer(t, w, db, db.start(t))
		db.exec(t, createScopedTables)
		s.Start(t)
		s.storeColumnRules(t)
		s.storeDeleteFiles(t)
		s.storeWaitingScope(t)
		db.save(t, w)
		s.bucket.save(t, w)
	}

	forEachArchive(t, "scopes", store, func(t *testing.T, w workspace, r release) {
		db := &mariaDB{}
		s := newScopeServer(t, w, db, db.restore(t, w))
		s.bucket.restore(t, w)
		db.exec(t, `
			SET sql_log_bin = 0;
			INSERT INTO poll.readings VALUES (5, '2024-01-15', 5);
			UPDATE poll.readings SET n = 0 WHERE id = 3;
			UPDATE shop.Orders SET CustNo = 0 WHERE OrderID = 2;
			UPDATE replica.stock SET n = 0 WHERE id = 20;
			SET sql_log_bin = 1;

			UPDATE poll.readings SET n = -n WHERE id = 4;
			INSERT INTO shop.Orders VALUES (3, 9, 'a@example.org', '{"address": {"city": "Lima"}}', 'unlisted');
			INSERT INTO shop.OrderItems VALUES (2, 'first', 'second');
			INSERT INTO shop.invoices VALUES (2);
			UPDATE replica.stock SET n = 100 WHERE id IN (1, 5);
			DELETE FROM replica.stock WHERE id IN (2, 6);`)
		s.Start(t)

		current := facts{}
		s.continueScope(t, current)
		s.continueColumnRules(t, current)
		s.continueDeleteFiles(t, current)
		r.expectSame(t, "scopes.txt", current)
	})
}

func newScopeServer(t *testing.T, w workspace, db *mariaDB, port int) *scopeServer {
	s := &scopeServer{&copyServer{replicaServer: newReplicaServer(t, w, db, port)}, startBucket(t)}
	s.Env = append(s.Env, s.bucket.variable())
	return s
}

// storeWaitingScope stops the server while a lock keeps it from reading the bounds of a truncated partition.
func (s *scopeServer) storeWaitingScope(t *testing.T) {
	s.apply(t, api.Pipeline{
		Name:   "readings",
		Source: api.PipelineSource{URL: s.urlOf("poll"), Config: map[string]string{"snapshot.lock.timeout.ms": "600000"}},
		Tables: []api.TableRule{{Match: "readings"}},
		Targets: map[string]api.PipelineTarget{
			"mirror":  {URL: s.inSQLite("readings")},
			"history": {URL: s.inSQLite("readings-history"), Mode: "history"},
		},
	})
	s.catchUp(t, "readings")

	locker := s.db.connect(t)
	defer locker.Close()
	for _, statement := range []string{"LOCK TABLES poll.readings WRITE", "ALTER TABLE poll.readings TRUNCATE PARTITION january"} {
		_, err := locker.Execute(statement)
		check(t, err)
	}

	s.await(t, "readings", "both targets wait for the scope", func(table api.PipelineTable) bool {
		isWaiting := func(s api.TableState) bool { return s.State == api.TableResyncing && s.IsWaiting }
		return isWaiting(table.Targets["mirror"]) && isWaiting(table.Targets["history"])
	})
	check(t, s.Stop())
}

func (s *scopeServer) continueScope(t *testing.T, current facts) {
	s.catchUp(t, "readings")

	s.addSQLite(t, current, "readings", "readings", "SELECT * FROM readings")
	s.addSQLite(t, current, "readings-history", "readings", "SELECT id, n, _op FROM readings")
}

// storeColumnRules gives a table a column whose name collides with an older one. It renames another table to the spelling that its
// targets use, for which the release 21f591d1 adds a hash to its name.
func (s *scopeServer) storeColumnRules(t *testing.T) {
	s.apply(t, api.Pipeline{
		Name:   "named",
		Source: api.PipelineSource{URL: s.urlOf("shop")},
		Tables: []api.TableRule{{
			Match:   "Orders",
			Columns: []string{"OrderID", "CustNo", "Email"},
			Rename:  map[string]string{"CustNo": "CustomerID"},
			Mask:    map[string]string{"Email": "hash"},
			Extract: map[string]api.Extraction{"HomeCity": {From: "Details", Path: "address.city", Type: "text"}},
		}, {Match: "*"}},
		Targets: map[string]api.PipelineTarget{
			"sqlite":  {URL: s.inSQLite("named"), Names: "snake_case"},
			"iceberg": {URL: "iceberg://" + s.workspace.path("iceberg"), Names: "snake_case"},
		},
	})
	s.catchUp(t, "named")

	s.db.exec(t, `
		USE shop;
		ALTER TABLE OrderItems ADD unit_price VARCHAR(9);
		UPDATE OrderItems SET unit_price = 'new';
		RENAME TABLE Invoices TO invoices;`)
	s.catchUp(t, "named")
}

func (s *scopeServer) continueColumnRules(t *testing.T, current facts) {
	s.catchUp(t, "named")

	status, err := s.Client().PipelineStatus(t.Context(), "named")
	check(t, err)
	for _, table := range status.Tables {
		name := table.Targets["sqlite"].Table
		s.addSQLite(t, current, "named", name, "SELECT * FROM "+name)
		current["named "+table.Name+" in the lake"] = table.Targets["iceberg"].Table
	}

	for table, columns := range map[string]string{
		"orders":      "order_id, customer_id, email, home_city",
		"order_items": "id, unit_price, unit_price_2",
	} {
		query := fmt.Sprintf("SELECT %s FROM iceberg_scan('%s')", columns, s.workspace.path("iceberg/shop/"+table))
		s.addLake(t, current, "named iceberg "+table, query)
	}
}

func (s *scopeServer) storeDeleteFiles(t *testing.T) {
	s.apply(t, api.Pipeline{
		Name:    "stock",
		Source:  api.PipelineSource{URL: s.urlOf("replica")},
		Targets: map[string]api.PipelineTarget{"lake": {URL: "iceberg+" + s.bucket.urlOf("w")}},
	})
	s.catchUp(t, "stock")

	for _, statement := range []string{"UPDATE replica.stock SET n = -n WHERE id <= 2", "DELETE FROM replica.stock WHERE id = 3"} {
		s.db.exec(t, statement)
		s.catchUp(t, "stock")
	}
	if count := s.bucket.countDeleteFiles(t, "w/replica/stock"); count < 2 {
		t.Fatalf("the table has %d delete files", count)
	}
}

func (s *scopeServer) continueDeleteFiles(t *testing.T, current facts) {
	s.catchUp(t, "stock")

	addRows(current, "stock in the bucket", s.bucket.readIceberg(t, "w/replica/stock"))
}
