package oracle

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// difference is a place where a record of Debezium and one of ours differ.
type difference struct {
	path         string // such as value/after/int_3
	theirs, ours any

	theirRecord, ourRecord record
	config                 map[string]string
}

// comparison compares the records of one run.
type comparison struct {
	t        *testing.T
	config   map[string]string
	reported map[string]bool     // paths
	seen     map[[2]uintptr]bool // pairs of schemas

	theirs, ours record // that are being compared
}

// compare fails the test for each difference that no rule allows. It returns the number of records that it compared.
func compare(t *testing.T, config map[string]string, theirs, ours []record) int {
	c := &comparison{t: t, config: config, reported: map[string]bool{}, seen: map[[2]uintptr]bool{}}
	theirs, ours = withOneHeartbeat(theirs), withOneHeartbeat(ours)

	for i := range min(len(theirs), len(ours)) {
		if theirs[i].String() != ours[i].String() {
			t.Fatalf("record %d: Debezium has %q, we have %q", i, theirs[i], ours[i])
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
func withOneHeartbeat(records []record) []record {
	first := slices.IndexFunc(records, record.isHeartbeat)
	if first < 0 {
		return records
	}
	return append([]record{records[first]}, slices.DeleteFunc(slices.Clone(records), record.isHeartbeat)...)
}

func (c *comparison) compareRecords(theirs, ours record) {
	c.theirs, c.ours = theirs, ours
	for name := range ours.content {
		c.compareParts(name, theirs.content[name], ours.content[name])
	}
}

func (c *comparison) compareParts(path string, theirs, ours any) {
	theirObject, _ := theirs.(object)
	ourObject, _ := ours.(object)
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

func (c *comparison) compareObjects(path string, theirs, ours object) {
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
	if item, _ := list[index].(object); item["name"] != nil {
		return fmt.Sprint(item["name"])
	}
	return fmt.Sprint(index)
}

var pathPrefixes = map[string]*regexp.Regexp{
	"row":    regexp.MustCompile(`^(value/before|value/after|key|headers/[^/]*key/value)/`),
	"field":  regexp.MustCompile(`^(valueSchema/fields/(before|after)|keySchema|headers/[^/]*key/schema)/fields/`),
	"column": regexp.MustCompile(`^value/tableChanges/0/table/columns/`),
}

var columnNumber = regexp.MustCompile(`_(u005f)?\d[^/]*`)

// shortenPath returns a path as rules name it. For a column such as int_3, that is row/int for its values, field/int
// for their schema, and column/int for its description in a schema change.
func shortenPath(path string) string {
	for name, prefix := range pathPrefixes {
		path = prefix.ReplaceAllString(path, name+"/")
	}
	path = strings.Replace(path, "parameters/__debezium.source.column.", "source.", 1)
	return columnNumber.ReplaceAllString(path, "")
}

func (c *comparison) report(path string, theirs, ours any) {
	d := difference{
		path:        path,
		theirs:      theirs,
		ours:        ours,
		theirRecord: c.theirs,
		ourRecord:   c.ours,
		config:      c.config,
	}
	if c.reported[path] || d.isAllowed() {
		return
	}

	c.reported[path] = true
	c.t.Errorf("%s: Debezium has %.200q, we have %.200q, in %.200q", path, fmt.Sprint(theirs), fmt.Sprint(ours), c.ours)
}
