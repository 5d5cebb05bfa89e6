package oracle

import (
	"encoding/json"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/internal/debeziumtest"
)

// These are short names for the list of rules.
var (
	allow          = debeziumtest.Allow
	pairs          = debeziumtest.Pairs
	haveSameLength = debeziumtest.HaveSameLength
)

// These patterns match kinds of columns.
const (
	keys     = "(ubigint|decimal|varchar|varbinary|date|datetime)"
	integers = "(id|u?(tiny|small|big)?int|u?medium|bool|computed|(zero)?year)"
)

var rules = []debeziumtest.Rule{
	allow("Clocks", "value/ts_.s", func(d difference) bool {
		return d.OurRecord.At("value/status") == nil && haveSameLength(d)
	}),
	allow("Clocks", "value/source/ts_.s", func(d difference) bool { return isInSnapshot(d) && haveSameLength(d) }),
	allow("Clocks", "headers/__debezium.context.runId/value", haveSameLength),
	allow("Commit times", "value/(source/)?ts_.s", func(d difference) bool {
		return isStatement(d.OurRecord) && isEarlierBy(d, time.Millisecond)
	}),
	allow("Commit times", "value/(source/)?ts_.s", func(d difference) bool {
		hasGTID := d.OurRecord.At("value/source/gtid") != nil || strings.Contains(d.OurRecord.Text("value/id"), "-")
		return !hasGTID && isEarlierBy(d, time.Minute)
	}),
	allow("Commit times", "value/ts_ms", func(d difference) bool {
		return isMariaDB(d) && d.OurRecord.At("value/status") != nil && isEarlierBy(d, time.Minute)
	}),
	allow("Version", "value/source/version", pairs("3.5.0.Final/3.6.1.Final")),

	allow("BOOL", "row/bool|field/bool/(type|default)", pairs("boolean/int16", "false/0", "true/1", "true/2")),
	allow("REAL", "field/real/type", pairs("float32/float64")),
	allow("REAL", "row/real", func(d difference) bool { return isWithin(d, 1e-7) }),
	allow("FLOAT", "row/(float|scaled)", func(d difference) bool { return isInSnapshot(d) && isWithin(d, 1e-5) }),
	allow("JSON text", "row/json", isSameJSON),
	allow("JSON in MariaDB", "field/json/(name|version)", func(d difference) bool {
		return isMariaDB(d) && pairs("/io.debezium.data.Json", "0/1")(d)
	}),
	allow("Empty JSON", "row/json", pairs("{}/null")),
	allow("UUID", "row/uuid", func(d difference) bool {
		return strings.ReplaceAll(d.TheirText()+"00", "-", "") == strings.ReplaceAll("00"+d.OurText(), "-", "")
	}),
	allow("Commas in ENUM", "row/enum", pairs(`p\,q/p,q`)),
	allow("The year 0000", "row/(zero)?year", pairs("1900/0", "2000/0")),
	allow("Digits of TIMESTAMP", "row/timestamp", isSameInstant),
	allow("Zero TIMESTAMP", "row/(timestamp|now)", func(d difference) bool {
		isReplaced := d.Ours == nil || strings.HasPrefix(d.OurText(), "2020-01-02T03:04:05") // the default
		return strings.HasPrefix(d.TheirText(), "1970-01-01T00:00:00") && isReplaced
	}),

	allow("DEFAULT CURRENT_TIMESTAMP", "field/now/default", func(d difference) bool {
		return d.Ours == nil && d.OurSibling("optional") == true
	}),
	allow("Escapes in defaults", "(field|column)/varchar/default(ValueExpression)?", pairs("it''s/it's")),
	allow("Defaults of BINARY", "field/binary/default|column/binary/defaultValueExpression", func(d difference) bool {
		isPadded := regexp.MustCompile(`(\x00|00|AA==)$`).MatchString(d.OurText())
		return d.Theirs != nil && isPadded
	}),
	allow("Hexadecimal defaults", "field/varbinary/default", func(d difference) bool {
		return slices.Contains([]string{"0x4142", "4142", "QUI="}, d.OurText())
	}),
	allow("Hexadecimal defaults", "column/varbinary/defaultValueExpression",
		pairs("414/<nil>", "null/<nil>", "/<nil>")),
	allow("SET DEFAULT with bits", "field/bits?/default|column/bits?/defaultValueExpression", func(d difference) bool {
		return !isInSnapshot(d) && (d.Theirs == nil || d.Theirs == "null")
	}),
	allow("NULL in a primary key", "(field|column)/"+keys+"/optional", func(d difference) bool {
		return isMariaDB(d) && !isInSnapshot(d) && d.Ours == false
	}),
	allow("NULL in a primary key", "row/(date|datetime)", func(d difference) bool {
		column := d.Path[strings.LastIndex(d.Path, "/"):]
		optional := "valueSchema/fields/after/fields" + column + "/optional"
		isOnlyTheirsOptional := d.TheirRecord.At(optional) != d.OurRecord.At(optional)
		isTombstone := d.OurRecord.At("value") == nil
		return isMariaDB(d) && d.Theirs == nil && (isOnlyTheirsOptional || isTombstone)
	}),

	allow("Truncation", "row/varchar", pairs("abcd?/abcd")),
	allow("Masks", "row/json", func(d difference) bool { return d.Ours == "****" }),
	allow("Negative booleans", "row/flag", func(d difference) bool {
		return strings.Contains(d.Config["converters"], "flags") && pairs("false/true")(d)
	}),
	allow("JdbcSinkDataTypesConverter", "row/latin", func(d difference) bool {
		garbled := strings.NewReplacer("é", "\ufffd", "€", "\ufffd").Replace(d.OurText())
		return d.Config["converters"] != "" && d.Theirs == garbled
	}),
	allow("ZeroDateFallbackConverter", "row/(date|datetime|timestamp|now)", func(d difference) bool {
		isFallback := d.Theirs == nil || d.Theirs == "10957" // 2000-01-01
		return isFallback && strings.Contains(d.Config["converters"], "zero")
	}),
	allow("Comments", "field/[a-z]+/doc|.*/comment", func(d difference) bool {
		isUnasked := isMariaDB(d) && d.Config["include.schema.comments"] == ""
		return isUnasked && pairs("a column/", "a column/<nil>", "a table/<nil>")(d)
	}),
	allow("Comments", "value/tableChanges/0/table/comment", func(d difference) bool {
		return !isInSnapshot(d) && d.Config["include.schema.comments"] != "" && d.Theirs == nil
	}),
	allow("Comments", "(field|column)/[a-z]+/(doc|comment|source.comment)", func(d difference) bool {
		return !isInSnapshot(d) && pairs("a column/", "a column/<nil>")(d)
	}),

	allow("Synonyms", "column/[a-z]+/type(Name|Expression)|field/[a-z]+/source.type", pairs(
		"BOOL/TINYINT", "BOOLEAN/TINYINT", "INTEGER/INT", "NUMERIC/DECIMAL", "REAL/DOUBLE", "FLOAT/DOUBLE",
		"DOUBLE PRECISION/DOUBLE", "NCHAR/CHAR", "JSON/LONGTEXT", "GEOMCOLLECTION/GEOMETRYCOLLECTION")),
	allow("Synonyms", "column/(bool|decimal|real|double|char|json)/jdbcType",
		pairs("16/5", "2/3", "7/8", "6/8", "-15/1", "1111/12")),
	allow("Synonyms", "column/(char|json)/charsetName", pairs("utf8/utf8mb3", "<nil>/utf8mb4")),
	allow("Synonyms", "column/(bool|flag)/defaultValueExpression", pairs("TRUE/1")),
	allow("Synonyms", "(column|field)/(float|double)/(source.)?length", pairs("10/<nil>", "40/<nil>")),
	allow("Display widths", "(column|field)/"+integers+"/(source.)?length", func(d difference) bool {
		return !isInSnapshot(d) && (d.Theirs == nil || d.Ours == nil)
	}),
	allow("ON UPDATE", "column/now/(autoIncremented|generated)", pairs("true/false")),
	allow("CREATE INDEX", "value/tableChanges|value/source/table", func(d difference) bool {
		isEmpty := d.Theirs == "" || d.TheirText() == "[]"
		return isEmpty && strings.HasPrefix(d.OurRecord.Text("value/ddl"), "CREATE INDEX")
	}),
	allow("Source of statements", "value/source/row", func(d difference) bool {
		return isStatement(d.OurRecord) && d.Ours == "0"
	}),
	allow("Source of statements", "value/source/table", func(d difference) bool {
		return isStatement(d.OurRecord) && slices.Contains(strings.Split(d.TheirText(), ","), d.OurText())
	}),
}

// withoutExtraRecords applies the entries "Empty transactions" and "Tombstones without a key" to Debezium's records.
// It returns those from an index on.
func withoutExtraRecords(records []record, from int) []record {
	hasRows := map[string]bool{}
	for _, r := range records {
		hasRows[r.Text("value/transaction/id")] = true
	}

	return slices.DeleteFunc(slices.Clone(records[from:]), func(r record) bool {
		isOfEmptyTransaction := r.At("value/status") != nil && !hasRows[r.Text("value/id")]
		isTombstoneWithoutKey := r.At("key") == nil && r.At("value") == nil
		return isOfEmptyTransaction || isTombstoneWithoutKey
	})
}

func TestEveryRuleIsExplained(t *testing.T) {
	debeziumtest.WantExplained(t, rules, "../../DIFFERENCES.md")
}

func isSameJSON(d difference) bool {
	var theirs, ours any
	theirErr, ourErr := json.Unmarshal([]byte(d.TheirText()), &theirs), json.Unmarshal([]byte(d.OurText()), &ours)
	return theirErr == nil && ourErr == nil && reflect.DeepEqual(theirs, ours)
}

func isSameInstant(d difference) bool {
	theirs, theirErr := time.Parse(time.RFC3339, d.TheirText())
	ours, ourErr := time.Parse(time.RFC3339, d.OurText())
	return theirErr == nil && ourErr == nil && theirs.Equal(ours)
}

// isWithin reports whether two numbers differ by at most a fraction of ours.
func isWithin(d difference, fraction float64) bool {
	theirs, _ := d.Theirs.(float64)
	ours, _ := d.Ours.(float64)
	return math.Abs(theirs-ours) < fraction*math.Abs(ours)
}

// isEarlierBy reports whether Debezium's time in a field such as ts_ms is before ours, by less than a limit.
func isEarlierBy(d difference, limit time.Duration) bool {
	unit := d.Path[len(d.Path)-2:]
	theirs, _ := time.ParseDuration(d.TheirText() + unit)
	ours, _ := time.ParseDuration(d.OurText() + unit)
	return theirs < ours && ours-theirs < limit
}

func isInSnapshot(d difference) bool {
	return d.OurRecord.Text("value/source/server_id") == "0"
}

func isMariaDB(d difference) bool {
	return strings.Contains(d.Config["connector.class"], "mariadb")
}
