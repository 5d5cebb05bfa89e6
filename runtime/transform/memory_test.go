package transform

import (
	"runtime"
	"strings"
	"testing"
)

func liveBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // which empties the pools
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestMemorySizeIsNotTooLow(t *testing.T) {
	const filter = "io.debezium.transforms.Filter"
	for name, keys := range map[string]map[string]string{
		"pattern":               {"type": "RegexRouter", "regex": strings.Repeat("$", 300), "replacement": "x"},
		"alternatives":          {"type": "RegexRouter", "regex": strings.Repeat("|", 300), "replacement": "x"},
		"pattern in expression": {"type": filter, "condition": `topic.matches('^\\pL{14}$')`},
		"expression":            {"type": filter, "condition": strings.Repeat("key<1||", 200) + "true"},
		"fields":                {"type": "io.debezium.transforms.ExtractNewRecordState", "add.fields": strings.Repeat("op,", 5000) + "op"},
	} {
		cfg := map[string]string{"transforms": "a"}
		for key, value := range keys {
			cfg["transforms.a."+key] = value
		}
		if _, err := New(cfg); err != nil { // the first chain makes what all share
			t.Fatal(err)
		}

		before := liveBytes()
		chain, _ := New(cfg)
		taken := liveBytes() - before
		runtime.KeepAlive(chain)

		if estimate := MemorySize(cfg); taken > estimate {
			t.Errorf("%s: the chain takes %d bytes, and the estimate is %d", name, taken, estimate)
		}
	}
}
