package schema

import (
	"math/rand/v2"
	"regexp"
	"slices"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
)

// grammar describes random DDL. It has few names, so that clauses often meet. The server refuses what makes no sense.
var grammar = map[string][]string{
	"<create>": {"create table t (a <column>, b <column>, c <column>, d <column>, <index>) <option>"},
	"<alter>": {
		"alter table t <clause>", "alter table t <clause>", "alter table t <clause>, <clause>",
		"alter table t <clause>, <clause>, <clause>",
	},
	"<clause>": {
		"add <absent> <name> <column> <place>", "add column (<name> <column>)", "drop <present> <name>",
		"modify <present> <name> <column> <place>", "change <present> <name> <name> <column> <place>",
		"rename column <name> to <name>", "alter <name> set default '1'", "alter <name> drop default",
		"add <index>", "add <index>", "drop index <present> <indexName>", "drop primary key",
		"rename index <indexName> to <indexName>", "drop constraint <indexName>",
		"convert to charset <charset>", "<option>",
	},
	"<column>": {"<type> <null> <attribute>"},
	"<type>": {
		"int", "int(5) unsigned", "bool", "bigint zerofill", "numeric(9,2)", "float(30)", "bit(9)", "year", "date",
		"time(2)", "datetime(6)", "timestamp", "char(5)", "varchar(20)", "varchar(20) charset <charset>", "nchar(3)",
		"varchar(900)", "binary(8)", "tinytext", "text(300)", "blob", "json", "enum('1','b ')", "set('1','y')",
	},
	"<null>":      {"", "null", "not null", "not null"},
	"<attribute>": {"", "", "", "", "", "unique", "unique", "comment 'x'", "default '1'", "invisible"},
	"<place>":     {"", "", "first", "after <name>"},
	"<index>": {
		"primary key (<parts>)", "unique <absent> (<parts>)", "unique key <absent> <indexName> (<parts>)",
		"key (<parts>)", "constraint <indexName> unique (<parts>)",
	},
	"<parts>":     {"<name>", "<name> desc", "<name>, <name>", "<name>(5)"},
	"<option>":    {"comment 'y'", "charset <charset>", "engine myisam", "engine innodb"},
	"<charset>":   {"latin1", "utf8", "utf8mb4", "gbk", "binary"},
	"<name>":      {"a", "b", "c", "d", "e", "f", "A"},
	"<indexName>": {"a", "b", "c", "a_2", "i"},
	"<absent>":    {"", ""},
	"<present>":   {"", ""},
}

// flavorGrammars contain more choices for each server.
var flavorGrammars = map[mysqltest.Flavor]map[string][]string{
	mysqltest.MySQL: {
		"<type>":  {"vector(2)", "point"},
		"<parts>": {"(<name> + 1)"},
	},
	mysqltest.MariaDB: {
		"<type>":    {"uuid", "inet6", "point"},
		"<clause>":  {"add system versioning", "drop system versioning"},
		"<index>":   {"unique (<parts>) using hash"},
		"<absent>":  {"if not exists"},
		"<present>": {"if exists"},
	},
}

var placeholderPattern = regexp.MustCompile(`<\w+>`)

func randomScript(seed int, flavor mysqltest.Flavor) []string {
	random := rand.New(rand.NewPCG(uint64(seed), 0))

	var expand func(string) string
	expand = func(placeholder string) string {
		choices := slices.Concat(grammar[placeholder], flavorGrammars[flavor][placeholder])
		return placeholderPattern.ReplaceAllStringFunc(choices[random.IntN(len(choices))], expand)
	}

	var script []string
	for range 10 {
		script = append(script, expand("<create>"))
	}
	for range 40 {
		script = append(script, expand("<alter>"))
	}

	return append(script, "create table u like t")
}
