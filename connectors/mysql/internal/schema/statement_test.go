package schema

import (
	"fmt"
	"strings"
	"testing"
)

var (
	testMySQL   = Dialect{Version: 90704, Charset: "utf8mb4"}
	testMariaDB = Dialect{IsMariaDB: true, Version: 101119, Charset: "utf8mb4"}
	testSession = Session{Database: "d"}
	testID      = TableID{"d", "t"}
)

func TestParseFindsKindAndSubject(t *testing.T) {
	for _, test := range []struct {
		sql     string
		kind    Kind
		subject string
	}{
		{"", Other, ""},
		{"CREATE DEFINER=`a`@`%` TRIGGER x BEFORE INSERT ON t FOR EACH ROW DELETE FROM u", Other, ""},
		{"CREATE OR REPLACE VIEW v AS SELECT 1", Other, ""},
		{"CREATE SPATIAL REFERENCE SYSTEM 1 NAME 'x'", Other, ""},
		{"DROP /*!40005 TEMPORARY */ TABLE IF EXISTS t", Other, ""},
		{"RENAME USER a TO b", Other, ""},
		{"ANALYZE TABLE t UPDATE HISTOGRAM ON a", Other, ""},
		{"/* x */ begin", Begin, ""},
		{"COMMIT", Commit, ""},
		{"ROLLBACK", Rollback, ""},
		{"SAVEPOINT `a``b`", Savepoint, "a`b"},
		{"ROLLBACK TO savepoint", RollbackToSavepoint, "savepoint"},
		{"ROLLBACK WORK TO SAVEPOINT a", RollbackToSavepoint, "a"},
		{"XA START X'6C',X'',1", XAStart, "X'6c',X'',1"},
		{"XA END 'l'", XAEnd, "X'6c',X'',1"},
		{"XA COMMIT X'6c',X'01',7 ONE PHASE", XACommit, "X'6c',X'01',7"},
		{"XA ROLLBACK X'6c',X'',1", XARollback, "X'6c',X'',1"},
		{"truncate `x`.`a b` /**/", Truncate, "x.a b"},
		{"-- note\nDROP TABLE a, e.b", Definition, "d.a e.b"},
		{"ALTER TABLE e.a RENAME b", Definition, "e.a d.b"},
		{"ALTER TABLE a EXCHANGE PARTITION p WITH TABLE b", Definition, "d.a d.b drops"},
		{"ALTER IGNORE TABLE a ADD UNIQUE (x)", Definition, "d.a drops"},
		{"ALTER TABLE a TRUNCATE PARTITION p, q", Definition, "d.a drops"},
		{"CREATE TABLE a (x INT) ENGINE=InnoDB (SELECT 1)", Definition, "d.a copies"},
		{"INSERT IGNORE a SELECT * FROM b", RowChange, "d.a"},
		{"LOAD DATA LOCAL INFILE 'x' REPLACE INTO TABLE e.a", RowChange, "e.a"},
		{"WITH c AS (SELECT 1) UPDATE a x JOIN b y USING (i, j), c SET y.n = f(1, 2)", RowChange, "d.b"},
		{"UPDATE (a, b) JOIN (SELECT 1 FROM c) s SET a.m = 1, n = 1", RowChange, "d.a d.b"},
		{"DELETE FROM a WHERE i IN (SELECT i FROM b)", RowChange, "d.a"},
		{"DELETE x.* FROM e.a AS x LEFT JOIN b ON x.i = b.i", RowChange, "e.a"},
		{"DELETE FROM a, y USING a, b y, c", RowChange, "d.a d.b"},
		{"SELECT `d`.`f`(1)", RowChange, ""},
	} {
		s := testMariaDB.Parse(test.sql, testSession)

		subject := strings.Trim(fmt.Sprint(s.Tables), "[]") + s.Savepoint + s.XID
		if s.DropsRows {
			subject += " drops"
		}
		if s.CopiesRows {
			subject += " copies"
		}

		if s.Kind != test.kind || subject != test.subject || s.err != nil {
			t.Errorf("%s: kind %d, subject %q, error %v", test.sql, s.Kind, subject, s.err)
		}
	}
}

func TestPasswordsAreNotKept(t *testing.T) {
	for _, sql := range []string{
		"CREATE USER a IDENTIFIED BY 'secret'",
		"INSERT INTO t VALUES ('secret')",
		"CREATE TABLE t (a INT) CONNECTION='mysql://u:secret@h/d/t' PASSWORD 'secret'",
		"ALTER TABLE t UNHEARD OF `OPTION_LIST`='password=secret'",
		`CREATE TABLE t (a INT) ENGINE=Spider COMMENT='user "u", password "secret"'`,
	} {
		s := testMariaDB.Parse(sql, testSession)

		if text := fmt.Sprint(s.Text, s.err); strings.Contains(text, "secret") {
			t.Errorf("a password is left in %s", text)
		}
	}
}

func TestMayChange(t *testing.T) {
	for sql, want := range map[string]bool{
		"ALTER TABLE t ADD a INT":            true,
		"RENAME TABLE x TO t":                true,
		"DROP DATABASE d":                    true,
		"CREATE UNIQUE INDEX i ON t (a)":     true,
		"ALTER TABLE t UNHEARD OF":           true,
		"ALTER TABLE x UNHEARD OF, RENAME t": true,
		"ALTER TABLE x ADD t UNHEARD":        false,
		"ALTER TABLE e.t ADD a INT":          false,
		"ALTER TABLE T ADD a INT":            false,
		"ALTER TABLE t DROP PARTITION p":     false,
		"CREATE TABLE x LIKE t":              false,
		"TRUNCATE t":                         false,
	} {
		if got := testMySQL.Parse(sql, testSession).MayChange(testID); got != want {
			t.Errorf("%s: got %t", sql, got)
		}
	}
}

func FuzzStatements(f *testing.F) {
	for _, sql := range []string{
		"CREATE TABLE u (a ENUM('a', 0x62) DEFAULT (b'1'), b TEXT(9) UNIQUE, KEY ((a))) WITH SYSTEM VERSIONING",
		"ALTER TABLE t CHANGE a c INT AFTER b, DROP KEY b, ADD PERIOD FOR p (b, c), CONVERT TO CHARSET binary",
		"SET STATEMENT a='x' FOR /*!50000 RENAME */ TABLE `t` TO d.u",
		"UPDATE a JOIN (b, c) SET a.x = 1",
		"CREATE SEQUENCE s AS INT",
	} {
		f.Add(sql, uint64(0))
	}

	f.Fuzz(func(t *testing.T, sql string, mode uint64) {
		for _, d := range []Dialect{testMySQL, testMariaDB} {
			c := catalogAfter(t, d, "CREATE TABLE t (a INT PRIMARY KEY, b CHAR(3) UNIQUE)")

			changes, _ := c.Apply(d.Parse(sql, Session{Database: "d", SQLMode: mode}))

			replay(t, c, string((&Record{Changes: changes}).Marshal()))
		}
	})
}
