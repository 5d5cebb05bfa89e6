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
		{[]string{"name", "id"}, TableID{"other", "p"}, []string{"x", "y"}, "SET NULL", "CASCADE", true},
		{Columns: []string{"code"}, Parent: TableID{"shop", "codes"}, ParentColumns: []string{"code"}},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v (%v), want %+v", got, err, want)
	}
}
