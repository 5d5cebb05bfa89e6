package schema

import (
	"reflect"
	"testing"
)

func TestForeignKeysAreReadFromADefinition(t *testing.T) {
	const definition = "CREATE TABLE `t` (\n" +
		"  `id` int NOT NULL COMMENT 'CONSTRAINT x FOREIGN KEY (a) REFERENCES b (c) ON DELETE CASCADE',\n" +
		"  `Name` varchar(9) DEFAULT (concat('a', ',')),\n" +
		"  `code` char(2) CHARACTER SET ascii COLLATE ascii_bin,\n" +
		"  PRIMARY KEY (`id`), KEY `k` (`Name`,`id`),\n" +
		"  CONSTRAINT `a``b` FOREIGN KEY (`name`, `id`) REFERENCES `other`.`p` (`x`, `y`) ON DELETE SET NULL ON UPDATE CASCADE,\n" +
		"  CONSTRAINT `positive` CHECK ((`id` > 0)),\n" +
		"  CONSTRAINT `c` FOREIGN KEY (`code`) REFERENCES `codes` (`code`) ON DELETE NO ACTION ON UPDATE RESTRICT\n" +
		") ENGINE=InnoDB"

	got, err := Dialect{}.ParseForeignKeys(TableID{"shop", "t"}, definition)

	want := []ForeignKey{
		{"a`b", []string{"name", "id"}, TableID{"other", "p"}, []string{"x", "y"}, SetNull, Cascade, true, false},
		{Name: "c", Columns: []string{"code"}, Parent: TableID{"shop", "codes"}, ParentColumns: []string{"code"}},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v (%v), want %+v", got, err, want)
	}
}

func TestForeignKeysAreReadFromStatements(t *testing.T) {
	a, parent := []string{"a"}, TableID{"shop", "p"}
	for sql, want := range map[string][]ForeignKey{
		"CREATE TABLE shop.t (a INT REFERENCES p (id) ON UPDATE SET NULL ON DELETE NO ACTION, b INT)": {
			{Columns: a, Parent: parent, ParentColumns: []string{"id"}, OnUpdate: SetNull},
		},
		"CREATE TABLE shop.t (a INT CONSTRAINT c REFERENCES p ON DELETE CASCADE)": {
			{Name: "c", Columns: a, Parent: parent, OnDelete: Cascade},
		},
		"ALTER TABLE t ADD CONSTRAINT c FOREIGN KEY i (a) REFERENCES shop.p (a(4)) MATCH FULL ON DELETE SET DEFAULT, ADD b INT": {
			{Name: "c", Columns: a, Parent: parent, ParentColumns: a},
		},
		"ALTER TABLE shop.t ADD FOREIGN KEY IF NOT EXISTS (a) REFERENCES p (a) ON DELETE CASCADE": {
			{Columns: a, Parent: parent, ParentColumns: a, OnDelete: Cascade, MayBeIgnored: true},
		},
		"ALTER TABLE t ADD a INT COMMENT 'REFERENCES p (a) ON DELETE CASCADE'": nil,
	} {
		statement := Dialect{IsMariaDB: true}.Parse(sql, Session{Database: "other"})
		if got := statement.AddedForeignKeys(); statement.err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s\nhas %+v (%v), want %+v", sql, got, statement.err, want)
		}
	}
}
