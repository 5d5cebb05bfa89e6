package tablestream

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// LayoutsKey is a JSON array of [LayoutRule]. A pipeline sets it in the sinks that have it. It never reaches the source, so
// editing it loads no table again.
const LayoutsKey = "replica.layouts"

// Layout says how a target should partition and sort a table. It names the columns as the table's rule does.
type Layout struct {
	PartitionBy []string `json:"partition_by,omitempty"` // see [ParseLayoutField]
	SortBy      []string `json:"sort_by,omitempty"`      // columns
}

// IsZero reports whether the layout asks for nothing.
func (l Layout) IsZero() bool { return len(l.PartitionBy) == 0 && len(l.SortBy) == 0 }

// Check returns an error if an entry is malformed, or if a list has a column twice.
func (l Layout) Check() error {
	const maxFields = 16
	if len(l.PartitionBy) > maxFields || len(l.SortBy) > maxFields {
		return fmt.Errorf("partition_by and sort_by can each have at most %d entries", maxFields)
	}

	partitioned, sorted := map[string]bool{}, map[string]bool{}
	for _, text := range l.PartitionBy {
		f, err := ParseLayoutField(text)
		if err != nil {
			return fmt.Errorf("partition_by: %w", err)
		}
		if partitioned[f.Column] {
			return fmt.Errorf("partition_by has the column %.60q twice; keep the finer entry", f.Column)
		}
		partitioned[f.Column] = true
	}

	for _, column := range l.SortBy {
		switch {
		case strings.TrimSpace(column) == "" || transformCall.MatchString(column) || direction.MatchString(column):
			return fmt.Errorf("sort_by: %.60q is not the name of a column. Rows are sorted by whole columns, in ascending order", column)
		case sorted[column]:
			return fmt.Errorf("sort_by has the column %.60q twice", column)
		}
		sorted[column] = true
	}
	return nil
}

// LayoutRule gives a layout to some tables. The first rule that matches a table counts.
type LayoutRule struct {
	Match string `json:"match"` // see [Matches]
	Layout
}

// ParseLayoutRules reads the value of [LayoutsKey].
func ParseLayoutRules(text string) (rules []LayoutRule, _ error) {
	if text == "" {
		return nil, nil
	}
	if err := json.Unmarshal([]byte(text), &rules); err != nil {
		return nil, errors.New("it is not a JSON array of objects with match, partition_by and sort_by")
	}

	for _, rule := range rules {
		if err := rule.Check(); err != nil {
			return nil, err
		}
	}
	return rules, nil
}

// Transform makes the value by which rows are partitioned from that of a column. The transforms are those of Iceberg.
type Transform string

// The transforms.
const (
	ByValue    Transform = ""
	ByYear     Transform = "year"
	ByMonth    Transform = "month"
	ByDay      Transform = "day"
	ByHour     Transform = "hour"
	ByBucket   Transform = "bucket"   // a hash, modulo Number
	ByTruncate Transform = "truncate" // the first Number characters, or a number rounded down to a multiple of Number
)

// LayoutField is an entry of a layout.
type LayoutField struct {
	Column    string
	Transform Transform
	Number    int
}

var (
	transformCall = regexp.MustCompile(`^\s*(\w+)\(\s*([^(),]*[^(),\s])\s*(?:,\s*(\d+)\s*)?\)\s*$`)
	direction     = regexp.MustCompile(`(?i)\s(asc|desc)$`)
)

// ParseLayoutField reads an entry such as region, month(created_at) or bucket(id, 16).
func ParseLayoutField(text string) (LayoutField, error) {
	if column := strings.TrimSpace(text); column != "" && !strings.ContainsAny(column, "()") {
		return LayoutField{Column: column}, nil
	}

	if match := transformCall.FindStringSubmatch(text); match != nil {
		number, err := strconv.ParseInt(match[3], 10, 32)
		f := LayoutField{Column: match[2], Transform: Transform(strings.TrimSuffix(strings.ToLower(match[1]), "s")), Number: int(number)}
		switch f.Transform {
		case ByYear, ByMonth, ByDay, ByHour:
			if match[3] == "" {
				return f, nil
			}
		case ByBucket, ByTruncate:
			if err == nil && number > 0 {
				return f, nil
			}
		}
	}
	return LayoutField{}, fmt.Errorf("%.80q is none of: column, year(column), month(column), day(column), hour(column), "+
		"bucket(column, count), truncate(column, width)", text)
}

// String returns the entry as users write it.
func (f LayoutField) String() string {
	switch {
	case f.Transform == ByValue:
		return f.Column
	case f.Number > 0:
		return fmt.Sprintf("%s(%s, %d)", f.Transform, f.Column, f.Number)
	}
	return fmt.Sprintf("%s(%s)", f.Transform, f.Column)
}
