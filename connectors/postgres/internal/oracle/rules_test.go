package oracle

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/penstockio/penstock/connectors/internal/debeziumtest"
)

// These are short names for the list of rules.
var (
	allow          = debeziumtest.Allow
	pairs          = debeziumtest.Pairs
	haveSameLength = debeziumtest.HaveSameLength
)

var rules = []debeziumtest.Rule{
	allow("Clocks", "value/ts_.s", func(d difference) bool {
		return d.OurRecord.At("value/status") == nil && haveSameLength(d)
	}),
	allow("Clocks", "value/source/ts_.s", func(d difference) bool { return isInSnapshot(d) && haveSameLength(d) }),
	allow("Clocks", "headers/__debezium.context.runId/value", haveSameLength),
	allow("Context headers", `headers/__debezium\.context\.\w+`, func(d difference) bool {
		return d.Ours == nil && d.Config["extended.headers.enabled"] == ""
	}),
	allow("Position of a snapshot", "value/source/(lsn|sequence)", isInSnapshot),
	allow("Position of a snapshot", "value/source/txId", func(d difference) bool { return isInSnapshot(d) && d.Ours == nil }),
	allow("Messages outside a transaction", "value/source/ts_.s", func(d difference) bool {
		return isMessage(d) && d.OurRecord.At("value/source/txId") == nil && haveSameLength(d)
	}),
	allow("Messages in transaction metadata", "value/transaction/data_collection_order", func(d difference) bool {
		return isMessage(d) && d.Theirs == "1"
	}),
	allow("Header for large values", `headers/__penstock\.unavailable`, func(d difference) bool { return d.Theirs == nil }),

	allow("name", "row/name", func(d difference) bool { return !isInSnapshot(d) && d.Theirs == nil }),
	allow("Intervals", "row/interval", isSameInterval),
	allow("Arrays of enums", "field/enums/items/optional", pairs("false/true")),
	allow("Large values after a key change", "row/large.*", func(d difference) bool {
		theirsIsPlaceholder := len(d.TheirText()) < 200 && d.Theirs != "short"
		return d.OurRecord.At("headers/__debezium.oldkey") != nil && theirsIsPlaceholder
	}),
	allow("Large values as text", "row/largebytes", func(d difference) bool {
		return strings.HasPrefix(d.Config["binary.handling.mode"], "base64") && d.Theirs == nil && isPlaceholder(d)
	}),
	allow("Masks", "row/large(text|bytes)", func(d difference) bool {
		return d.Config["column.truncate.to.5.chars"] != "" && isPlaceholder(d)
	}),
	allow("Masks", "row/citext", func(d difference) bool {
		return d.Config["column.mask.hash.SHA-256.with.salt.pepper"] != "" && len(d.OurText()) == 64
	}),

	allow("Defaults", "field/(serial|uuid|date|timestamp|timestamptz)/default", func(d difference) bool {
		isMadeUp := d.Theirs == "0" || strings.HasPrefix(d.TheirText(), "1970-01-01") || d.Theirs == uuid.Nil().String()
		return isMadeUp && d.Ours == nil && d.OurSibling("optional") == true
	}),
	allow("Defaults", "field/text/default|row/text", pairs("it/it's")),
	allow("Defaults", "field/decimal/default", pairs("<nil>/0x0d", "<nil>/13")), // 12.5 for numeric(6)
	allow("Defaults", "row/decimal", inDelete(pairs("0x00/0x0d", "0/13"))),
	allow("Defaults", "row/text", inDelete(pairs(hashOfIt+"/"+hashOfIts))),
	allow("Comments", "field/[a-z]+/(doc|source.comment)", func(d difference) bool {
		return d.Config["include.schema.comments"] == "true" && d.Ours == "a column"
	}),
	allow("Propagated types", "field/(numeric|nan)/source.(length|scale)", inSnapshot(pairs("0/131089", "<nil>/0"))),
	allow("Propagated types", "field/serial/source.type", inSnapshot(pairs("SERIAL/INT4", "BIGSERIAL/INT8"))),
	allow("Propagated types", "field/serial/source.*", inSnapshot(func(d difference) bool {
		return d.Theirs == nil && d.OurSibling("__debezium.source.column.type") == "INT4" // it is chosen by this type
	})),
}

// These are the hashes of it and of it's in the variant masks.
const (
	hashOfIt  = "1eb7ba4577481574c6d728e427b1f9f93645d53e56b040dadfbf05f1350430bb"
	hashOfIts = "256ae1914258f90e41ebfc7d9fa969c54e3673c56d63ebc008cd7c898830735d"
)

func TestEveryRuleIsExplained(t *testing.T) {
	debeziumtest.WantExplained(t, rules, "../../DIFFERENCES.md")
}

func isInSnapshot(d difference) bool {
	return d.OurRecord.Text("value/op") == "r"
}

func inSnapshot(applies func(difference) bool) func(difference) bool {
	return func(d difference) bool { return isInSnapshot(d) && applies(d) }
}

// inDelete is for the old row of a delete, which has the defaults of the columns that the WAL lacks.
func inDelete(applies func(difference) bool) func(difference) bool {
	return func(d difference) bool { return d.OurRecord.Text("value/op") == "d" && applies(d) }
}

// isPlaceholder reports whether our record names the field as one that the log has left out.
func isPlaceholder(d difference) bool {
	return strings.Contains(d.OurRecord.Text("headers/__penstock.unavailable/value"), `"`+path.Base(d.Path)+`"`)
}

func isMessage(d difference) bool {
	return d.OurRecord.Text("value/op") == "m"
}

var lastNumber = regexp.MustCompile(`^(.*?)(-?[\d.]+)(S?)$`)

// isSameInterval reports whether two intervals differ by at most a microsecond.
func isSameInterval(d difference) bool {
	theirs, ours := lastNumber.FindStringSubmatch(d.TheirText()), lastNumber.FindStringSubmatch(d.OurText())
	if theirs == nil || ours == nil || theirs[1] != ours[1] {
		return false
	}

	unit := strings.ToLower(cmp.Or(ours[3], "us"))
	theirRest, theirErr := time.ParseDuration(theirs[2] + unit)
	ourRest, ourErr := time.ParseDuration(ours[2] + unit)
	return theirErr == nil && ourErr == nil && (theirRest-ourRest).Abs() <= time.Microsecond
}

var partitionedTable, partition = regexp.MustCompile(`^u_\d+$`), regexp.MustCompile(`^u_\d+_\d$`)

// withoutExtraRecords applies the entries "Partitioned tables", "Empty transactions" and "Tombstones without a key" to
// Debezium's records.
func withoutExtraRecords(records []record, config map[string]string) (kept []record) {
	readTwice := partitionedTable
	if config["publish.via.partition.root"] == "true" {
		readTwice = partition
	}

	for _, r := range records {
		switch {
		case r.Text("value/op") == "r" && readTwice.MatchString(r.Text("value/source/table")):
		case r.At("key") == nil && r.At("value") == nil:
		case r.Text("value/event_count") == "0":
			begin := len(kept) - 1
			for kept[begin].Text("value/status") != "BEGIN" {
				begin--
			}
			kept = slices.Delete(kept, begin, begin+1)
		default:
			joinMessageCounts(r)
			kept = append(kept, r)
		}
	}
	return kept
}

// joinMessageCounts applies the entry "Messages in transaction metadata" to a record of Debezium.
func joinMessageCounts(r record) {
	all, _ := r.At("value/data_collections").([]any)
	tables := slices.DeleteFunc(slices.Clone(all), func(item any) bool {
		return strings.Contains(fmt.Sprint(item), "LogicalDecodingMessageId@")
	})

	if messages := len(all) - len(tables); messages > 0 {
		count := debeziumtest.Object{"data_collection": "LOGICAL_DECODING_MESSAGE", "event_count": fmt.Sprint(messages)}
		r.At("value").(debeziumtest.Object)["data_collections"] = append(tables, count)
	}
}

// sortSnapshot applies the entry "Order of a snapshot". It sorts the rows of each table by their id. The marks in
// source.snapshot, such as first, stay in their places.
func sortSnapshot(records []record) []record {
	rows := records[:slices.IndexFunc(records, record.EndsSnapshot)+1]
	marks := make([]string, len(rows))
	for i, r := range rows {
		marks[i] = r.Text("value/source/snapshot")
	}

	slices.SortStableFunc(rows, func(a, b record) int {
		return cmp.Or(strings.Compare(a.Text("topic"), b.Text("topic")), strings.Compare(a.Text("value/after/id"), b.Text("value/after/id")))
	})
	for i, r := range rows {
		if source, ok := r.At("value/source").(debeziumtest.Object); ok {
			source["snapshot"] = marks[i]
		}
	}
	return records
}
