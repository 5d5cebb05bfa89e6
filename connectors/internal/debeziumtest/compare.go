package debeziumtest

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// comparison compares the records of one run.
type comparison struct {
	t        *testing.T
	rules    []Rule
	config   map[string]string
	reported map[string]bool     // paths
	seen     map[[2]uintptr]bool // pairs of schemas

	theirs, ours Record // that are being compared
}

// Compare fails the test for each difference that no rule allows. It returns the number of records that it compared.
func Compare(t *testing.T, rules []Rule, config map[string]string, theirs, ours []Record) int {
	c := &comparison{t: t, rules: rules, config: config, reported: map[string]bool{}, seen: map[[2]uintptr]bool{}}
	theirs, ours = withOneHeartbeat(theirs), withOneHeartbeat(ours)

	for i := range min(len(theirs), len(ours)) {
		if theirs[i].String() != ours[i].String() {
			t.Fatalf("record %d: Debezium has %q, we have %q. Its value is %.2000s", i, theirs[i], ours[i], fmt.Sprint(theirs[i].At("value")))
		}

		sortDataCollections(theirs[i])
		c.compareRecords(theirs[i], ours[i])
	}

	if len(theirs) != len(ours) {
		t.Errorf("Debezium has %d records, we have %d", len(theirs), len(ours))
	}
	return len(ours)
}

// withOneHeartbeat moves the first heartbeat to the front and drops the others, since a clock decides when they come.
func withOneHeartbeat(records []Record) []Record {
	first := slices.IndexFunc(records, Record.IsHeartbeat)
	if first < 0 {
		return records
	}
	return append([]Record{records[first]}, slices.DeleteFunc(slices.Clone(records), Record.IsHeartbeat)...)
}

func (c *comparison) compareRecords(theirs, ours Record) {
	c.theirs, c.ours = theirs, ours
	for name := range ours.Content {
		c.compareParts(name, theirs.Content[name], ours.Content[name])
	}
}

func (c *comparison) compareParts(path string, theirs, ours any) {
	theirObject, _ := theirs.(Object)
	ourObject, _ := ours.(Object)
	theirList, _ := theirs.([]any)
	ourList, _ := ours.([]any)

	switch {
	case strings.HasSuffix(path, "/parameterOrder"):
		c.compareOrders(path, strings.Split(fmt.Sprint(theirs), ","), strings.Split(fmt.Sprint(ours), ","))
	case theirObject != nil && ourObject != nil:
		c.compareObjects(path, theirObject, ourObject)
	case len(ourList) > 0 && len(theirList) == len(ourList):
		for i := range ourList {
			c.compareParts(path+"/"+itemName(ourList, i), theirList[i], ourList[i])
		}
	case !reflect.DeepEqual(theirs, ours):
		c.report(path, theirs, ours)
	}
}

// compareOrders compares the order of the names that both lists have. With schemas, it is part of the bytes of a key.
func (c *comparison) compareOrders(path string, theirs, ours []string) {
	theirs = slices.DeleteFunc(theirs, func(name string) bool { return !slices.Contains(ours, name) })
	ours = slices.DeleteFunc(ours, func(name string) bool { return !slices.Contains(theirs, name) })
	if !slices.Equal(theirs, ours) {
		c.report(path, theirs, ours)
	}
}

func (c *comparison) compareObjects(path string, theirs, ours Object) {
	// Many records share their schemas.
	pair := [2]uintptr{reflect.ValueOf(theirs).Pointer(), reflect.ValueOf(ours).Pointer()}
	if c.seen[pair] {
		return
	}
	if path == "valueSchema" {
		c.seen[pair] = true
	}

	for name := range theirs {
		c.compareParts(path+"/"+name, theirs[name], ours[name])
	}
	for name := range ours {
		if _, exists := theirs[name]; !exists {
			c.compareParts(path+"/"+name, nil, ours[name])
		}
	}
}

// itemName returns the name of an item in a path. That is its index, unless it describes a column.
func itemName(list []any, index int) string {
	if item, _ := list[index].(Object); item["name"] != nil {
		return fmt.Sprint(item["name"])
	}
	return fmt.Sprint(index)
}

func (c *comparison) report(path string, theirs, ours any) {
	d := Difference{
		Path:        path,
		Theirs:      theirs,
		Ours:        ours,
		TheirRecord: c.theirs,
		OurRecord:   c.ours,
		Config:      c.config,
	}
	if c.reported[path] || d.isAllowedBy(c.rules) {
		return
	}

	c.reported[path] = true
	c.t.Errorf("%s: Debezium has %.200q, we have %.200q, in %.200q", path, fmt.Sprint(theirs), fmt.Sprint(ours), c.ours)
}

// sortDataCollections applies the entry "Order of data_collections" to a record of Debezium.
func sortDataCollections(r Record) {
	tables, _ := r.At("value/data_collections").([]any)
	slices.SortFunc(tables, func(a, b any) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
}
