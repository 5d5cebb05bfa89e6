package schemas

import (
	"fmt"
	"strings"

	"github.com/penstockio/penstock/internal/limits/shorten"
)

// Comparison collects the reasons why a reader can't read what a writer has written. S is a schema or a part of one.
type Comparison[S comparable] struct {
	problems     []Problem // at most maxProblems
	problemCount int       // includes the problems that were not kept
	compare      func(c *Comparison[S], reader, writer S, path string)

	// checked has the pairs that were compared, or are being compared: schemas can contain themselves. order has the same
	// pairs in the order in which they came.
	checked map[schemaPair[S]]bool
	order   []schemaPair[S]

	failed map[schemaPair[S]]bool // pairs for which CanRead has returned false

	steps int // at most maxComparisonSteps, since small schemas can contain each other in very many ways
	work  int // at most maxComparisonWork, since a large schema can be in many pairs
}

type schemaPair[S comparable] struct{ reader, writer S }

// Compare returns the problems of a reader with a writer. compare adds those of a pair of schemas. It is called once for
// each pair, and calls the methods of the comparison for the parts of the schemas.
func Compare[S comparable](reader, writer S, compare func(c *Comparison[S], reader, writer S, path string)) []Problem {
	c := &Comparison[S]{checked: map[schemaPair[S]]bool{}, failed: map[schemaPair[S]]bool{}, compare: compare}
	c.Compare(reader, writer, "")
	if c.IsTooComplex() {
		return []Problem{{Kind: "TOO_COMPLEX", Text: "The schemas are too complex to be compared"}}
	}
	return c.problems
}

// IsTooComplex reports whether the comparison has reached one of its limits. Callers should then stop.
func (c *Comparison[S]) IsTooComplex() bool {
	return c.steps >= maxComparisonSteps || c.work >= maxComparisonWork
}

// Spend counts the work of looking at some parts of a schema, and reports whether the comparison may go on. All work
// that grows with the size of a schema must be counted.
func (c *Comparison[S]) Spend(parts int) bool {
	c.work += parts
	return !c.IsTooComplex()
}

// SpendOn is like Spend for looking at texts, such as names.
func (c *Comparison[S]) SpendOn(texts ...string) bool {
	for _, text := range texts {
		c.work += 1 + len(text)/bytesPerWork
	}
	return !c.IsTooComplex()
}

// Add adds a problem. In the text, {reader} and {writer} stand for what the schemas are called.
func (c *Comparison[S]) Add(kind, path, format string, args ...any) {
	c.problemCount++
	if len(c.problems) < maxProblems {
		text := fmt.Sprintf(format, args...)
		c.SpendOn(text)
		problem := Problem{Kind: kind, Path: shorten.End(path, maxPathSize), Text: shorten.End(text, maxProblemSize)}
		c.problems = append(c.problems, problem)
	}
}

// Compare adds the problems of a pair, unless that was done before.
func (c *Comparison[S]) Compare(reader, writer S, path string) {
	pair := schemaPair[S]{reader, writer}
	if c.checked[pair] || c.IsTooComplex() {
		return
	}

	c.steps++
	c.checked[pair] = true
	c.order = append(c.order, pair)
	c.compare(c, reader, writer, shorten.End(path, maxPathSize))
}

// CompareField is like Compare for the types of a field. Paths count fields, so the problems also get its name.
func (c *Comparison[S]) CompareField(name string, reader, writer S, path string) {
	first := len(c.problems)
	c.Compare(reader, writer, path)

	for i := first; i < len(c.problems) && c.SpendOn(name, c.problems[i].Field); i++ {
		p := &c.problems[i]
		p.Field = shorten.End(strings.TrimSuffix(name+"."+p.Field, "."), maxPathSize)
	}
}

// CanRead reports whether a pair has no problems. It adds none.
func (c *Comparison[S]) CanRead(reader, writer S) bool {
	c.steps++
	pair := schemaPair[S]{reader, writer}
	if c.failed[pair] || c.IsTooComplex() {
		return false
	}

	kept, problemCount, pairCount := len(c.problems), c.problemCount, len(c.order)
	c.Compare(reader, writer, "")
	if c.problemCount == problemCount {
		return !c.IsTooComplex()
	}

	// Forget the pairs of this attempt. Their problems must be found again where they count.
	c.failed[pair] = true
	c.problems, c.problemCount = c.problems[:kept], problemCount
	for _, p := range c.order[pairCount:] {
		delete(c.checked, p)
	}
	c.order = c.order[:pairCount]
	return false
}

// SetOf returns names as a set, so that looking for many of them takes linear time.
func SetOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}
