package schema

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// fork returns a parser at the same place, whose errors do not make the statement unreadable.
func (p *parser) fork() *parser {
	other := *p
	other.ahead = slices.Clone(p.ahead)
	return &other
}

// partitioning reads what follows PARTITION BY. It returns nil unless the partitions have bounds in one column.
func (p *parser) partitioning() *Partitioning {
	result := &Partitioning{IsList: p.isAt("LIST")}
	p.expect("RANGE", "LIST")
	p.accept("COLUMNS", "FIELDS")
	p.expect("(")

	if p.isAt("TO_DAYS (", "YEAR (", "UNIX_TIMESTAMP (") {
		result.Function = strings.ToUpper(p.next().text)
		p.expect("(")
		result.Column = p.name()
		p.expect(")")
	} else {
		result.Column = p.name()
	}
	for !result.IsList && p.accept(",") {
		result.IsComposite = true
		p.name()
	}
	p.expect(")")

	p.skipUntil("( PARTITION")
	if result.Partitions, _ = p.partitionList(); p.err != nil {
		return nil
	}
	return result
}

// partitionClause reads the last clause of an ALTER TABLE. It returns nil if that leaves all bounds and rows as they are.
func (p *parser) partitionClause() *partitionClause {
	c := &partitionClause{}
	readNames := func() {
		c.ifExists = p.accept("IF EXISTS")
		p.list(func() { c.named = append(c.named, p.name()) })
	}

	switch {
	case p.accept("PARTITION BY"):
		return &partitionClause{replacesAll: true, replacement: p.partitioning()}
	case p.accept("REMOVE PARTITIONING"):
		c.replacesAll = true
	case p.accept("DROP PARTITION", "CONVERT PARTITION"):
		readNames()
	case p.isAt("TRUNCATE PARTITION ALL"):
		return nil
	case p.accept("TRUNCATE PARTITION", "EXCHANGE PARTITION"):
		c.keepsNamed = true
		readNames()
	case p.accept("ADD PARTITION"):
		p.acceptAll("IF NOT EXISTS", "LOCAL", "NO_WRITE_TO_BINLOG")
		c.added, _ = p.partitionList()
	case p.accept("REORGANIZE PARTITION"):
		readNames()
		p.expect("INTO")
		c.reorganizes = true
		c.added, c.hasRanges = p.partitionList()
	case p.accept("CONVERT TABLE"):
		p.qualifiedName()
		p.expect("TO")
		part, _ := p.partition()
		c.added, c.bringsRows = []Partition{part}, true
	default:
		return nil
	}

	if p.skipUntil("WITHOUT VALIDATION"); p.err != nil || !p.isAtEnd() { // its rows may be outside their bounds
		return &partitionClause{replacesAll: true}
	}
	return c
}

func (p *parser) partitionList() (all []Partition, areRanges bool) {
	p.expect("(")
	p.list(func() {
		part, isRange := p.partition()
		all, areRanges = append(all, part), isRange
		p.skipUntil(",", ")")
	})
	p.expect(")")
	return all, areRanges
}

func (p *parser) partition() (part Partition, isRange bool) {
	p.accept("PARTITION")
	part.Name = p.name()

	switch {
	case p.accept("VALUES LESS THAN MAXVALUE"):
		return part, true
	case p.accept("VALUES LESS THAN ("):
		isRange = true
		if !p.isAt("MAXVALUE") {
			p.addPartitionValue(&part)
		}
	case p.accept("VALUES IN ("):
		p.list(func() { p.addPartitionValue(&part) })
	default: // MariaDB's default partition keeps the rows of those that are added later
		p.expect("DEFAULT")
		part.IsUnknown = true
		return part, false
	}

	p.skipUntil(")")
	p.expect(")")
	return part, isRange
}

func (p *parser) addPartitionValue(part *Partition) {
	value := p.fork()
	p.skipUntil(",", ")")

	if value.accept("NULL") {
		part.HasNull = true
	} else {
		part.Numbers = append(part.Numbers, value.partitionNumber())
	}
	part.IsUnknown = part.IsUnknown || !value.isAt(",", ")")
}

// partitionNumber evaluates the constants that need no time zone. It fails for all others.
func (p *parser) partitionNumber() (n int64) {
	const secondsPerDay = 24 * 60 * 60
	switch {
	case p.peek(0).kind == stringToken:
		return p.dateLiteral().UnixMicro()
	case p.accept("TO_DAYS ("):
		defer p.expect(")")
		return (p.dateLiteral().Unix() + daysBefore1970*secondsPerDay) / secondsPerDay
	case p.accept("YEAR ("):
		defer p.expect(")")
		return int64(p.dateLiteral().Year())
	}

	sign := ""
	if p.accept("-") {
		sign = "-"
	}
	t := p.next()
	n, err := strconv.ParseInt(sign+t.text, 10, 64)
	if err != nil || t.kind != numberToken || n == math.MinInt64 || n == math.MaxInt64 {
		p.fail("an integer")
	}
	return n
}

func (p *parser) dateLiteral() time.Time {
	t := p.next()
	for _, layout := range []string{time.DateOnly, time.DateTime} {
		if at, err := time.Parse(layout, t.text); err == nil && t.kind == stringToken && at.Nanosecond() == 0 {
			return at
		}
	}
	p.fail("a date")
	return time.Time{}
}
