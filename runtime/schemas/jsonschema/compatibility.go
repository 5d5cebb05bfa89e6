package jsonschema

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"

	compiler "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/penstockio/penstock/runtime/schemas"
)

// comparison compares JSON Schemas.
type comparison struct{ *schemas.Comparison[part] }

// CheckReads implements [schemas.Parsed].
func (s *Schema) CheckReads(writer schemas.Parsed) []schemas.Problem {
	compare := func(c *schemas.Comparison[part], reader, writer part, path string) {
		comparison{c}.compare(reader, writer, path)
	}
	return schemas.Compare(whole(s.Root), whole(writer.(*Schema).Root), compare)
}

func (c comparison) compare(reader, writer part, path string) {
	reader, writer = c.simplified(reader), c.simplified(writer)
	readerCriterion, readerParts := reader.combination()
	writerCriterion, writerParts := writer.combination()

	switch {
	case !c.Spend(len(readerParts) + len(writerParts)):
		return
	case len(readerParts) > 0 && len(writerParts) > 0:
		c.compareCombinations(readerCriterion, writerCriterion, readerParts, writerParts, path)
		return
	case len(readerParts) > 0 && c.canReadWithPart(readerCriterion, readerParts, writer):
		return
	case (writerCriterion == isAllOf || len(writerParts) == 1) && c.canReadAny(reader, writerParts):
		return
	case writer.condition == nothing || reader.condition == anything:
		return
	case !sameKind(reader, writer) && isConnectBytes(reader.schema) && isConnectBytes(writer.schema):
		return // converters write decimals as numbers or as strings, and read both
	case !sameKind(reader, writer):
		c.Add("TYPE_CHANGED", path,
			"A type at path '%s' is different between the {reader} schema and the {writer} schema", orRoot(path))
		return
	}
	c.compareSameKind(reader, writer, path)
}

func orRoot(path string) string {
	if path == "" {
		return "#/"
	}
	return "#" + path
}

// canReadWithPart reports whether a combination accepts what was written, because one of its parts does so.
func (c comparison) canReadWithPart(criterion condition, readers []part, writer part) bool {
	if criterion == isAllOf && len(readers) > 1 {
		return false
	}
	return slices.ContainsFunc(readers, func(reader part) bool { return c.CanRead(reader, writer) })
}

// canReadAny reports whether a reader accepts what fits one of the parts.
func (c comparison) canReadAny(reader part, writers []part) bool {
	return slices.ContainsFunc(writers, func(writer part) bool { return c.CanRead(reader, writer) })
}

// compareCombinations compares schemas that both consist of several. Each part needs a partner that it is compatible
// with.
func (c comparison) compareCombinations(
	readerCriterion, writerCriterion condition, readers, writers []part, path string,
) {
	readers, writers = c.distinct(readers), c.distinct(writers)
	if c.IsTooComplex() {
		return
	}

	switch { // with one part, all kinds of combinations are the same
	case len(writers) == 1:
		writerCriterion = readerCriterion
	case len(readers) == 1:
		readerCriterion = writerCriterion
	}

	if readerCriterion != writerCriterion && readerCriterion != isAnyOf {
		c.Add("COMBINED_TYPE_CHANGED", path,
			"A combined type at path '%s' is %s in the {reader} schema and %s in the {writer} schema",
			orRoot(path), readerCriterion, writerCriterion)
		return
	}

	switch {
	case len(readers) > len(writers) && readerCriterion == isAllOf:
		c.Add("PRODUCT_TYPE_EXTENDED", path,
			"A combined type at path '%s' has more elements in the {reader} schema than the {writer} schema",
			orRoot(path))
	case len(readers) < len(writers) && readerCriterion != isAllOf:
		c.Add("SUM_TYPE_NARROWED", path,
			"A combined type at path '%s' has fewer elements in the {reader} schema than the {writer} schema",
			orRoot(path))
	}

	if c.countPairs(readers, writers) < min(len(readers), len(writers)) {
		c.compareChangedParts(readers, writers, path)
		c.Add("COMBINED_TYPE_SUBSCHEMAS_CHANGED", path,
			"The elements of a combined type at path '%s' are different between the {reader} schema and the {writer} "+
				"schema",
			orRoot(path))
	}
}

// compareChangedParts adds the problems inside the parts of a combination, where it is clear which part has become
// which. For an object that may be null, these name the property that has changed.
func (c comparison) compareChangedParts(readers, writers []part, path string) {
	for _, writer := range writers {
		if c.canReadWithPart(isAnyOf, readers, writer) {
			continue
		}
		candidates := slices.DeleteFunc(slices.Clone(readers), func(reader part) bool {
			return !sameKind(c.simplified(reader), c.simplified(writer))
		})
		if len(candidates) == 1 {
			c.Compare(candidates[0], writer, path)
		}
	}
}

// distinct leaves out parts that mean the same as one before them.
func (c comparison) distinct(parts []part) []part {
	var kept []part
	for _, p := range parts {
		if c.IsTooComplex() {
			break
		}
		isKnown := slices.ContainsFunc(kept, func(other part) bool { return c.CanRead(p, other) && c.CanRead(other, p) })
		if !isKnown {
			kept = append(kept, p)
		}
	}
	return kept
}

// countPairs returns the size of a maximum bipartite matching between the readers and the writers that they can read.
func (c comparison) countPairs(readers, writers []part) int {
	partners := make([]int, len(readers)) // the writer for each reader, or -1
	for i := range partners {
		partners[i] = -1
	}

	// findPartner finds a reader for a writer. If it belongs to another writer, that one looks for another reader.
	var findPartner func(writer int, tried []bool) bool
	findPartner = func(writer int, tried []bool) bool {
		for i := range readers {
			if tried[i] || !c.CanRead(readers[i], writers[writer]) {
				continue
			}
			tried[i] = true
			if partners[i] < 0 || findPartner(partners[i], tried) {
				partners[i] = writer
				return true
			}
		}
		return false
	}

	count := 0
	for writer := range writers {
		if findPartner(writer, make([]bool, len(readers))) {
			count++
		}
	}
	return count
}

// compareSameKind compares the keywords that belong to a kind of condition.
func (c comparison) compareSameKind(readerPart, writerPart part, path string) {
	reader, writer := readerPart.schema, writerPart.schema
	switch readerPart.condition {
	case isString:
		c.compareStrings(reader, writer, path)
	case isNumber, isInteger:
		if readerPart.condition == isInteger && writerPart.condition == isNumber {
			c.Add("TYPE_NARROWED", path,
				"The type at path '%s' is integer in the {reader} schema and number in the {writer} schema",
				orRoot(path))
		}
		c.compareNumbers(reader, writer, path)
	case isArray:
		c.compareArrays(reader, writer, path)
	case isObject:
		c.compareObjects(reader, writer, path)
	case isEnum:
		c.compareEnums(reader, writer, path)
	case isNot:
		if !c.CanRead(whole(writer.Not), whole(reader.Not)) { // the reader must not exclude more than the writer
			c.Add("NOT_TYPE_EXTENDED", path+"/not",
				"The {reader} schema excludes more at path '%s/not' than the {writer} schema", "#"+path)
		}
	case hasIf:
		c.compareConditions(reader, writer, path)
	}
}

func (c comparison) compareStrings(reader, writer *compiler.Schema, path string) {
	c.compareMax("MAX_LENGTH", path+"/maxLength", toRat(reader.MaxLength), toRat(writer.MaxLength))
	c.compareMin("MIN_LENGTH", path+"/minLength", toRat(reader.MinLength), toRat(writer.MinLength))
	switch {
	case reader.Pattern == nil:
	case writer.Pattern == nil:
		c.reportAdded("PATTERN", path+"/pattern")
	case c.SpendOn(reader.Pattern.String()) && reader.Pattern.String() != writer.Pattern.String():
		c.reportChanged("PATTERN", path+"/pattern")
	}
}

func (c comparison) compareNumbers(reader, writer *compiler.Schema, path string) {
	c.Spend(numberWords(reader) + numberWords(writer))
	c.compareMax("MAXIMUM", path+"/maximum", reader.Maximum, writer.Maximum)
	c.compareMin("MINIMUM", path+"/minimum", reader.Minimum, writer.Minimum)
	c.compareMax("EXCLUSIVE_MAXIMUM", path+"/exclusiveMaximum", reader.ExclusiveMaximum, writer.ExclusiveMaximum)
	c.compareMin("EXCLUSIVE_MINIMUM", path+"/exclusiveMinimum", reader.ExclusiveMinimum, writer.ExclusiveMinimum)
	switch {
	case reader.MultipleOf == nil:
	case writer.MultipleOf == nil:
		c.reportAdded("MULTIPLE_OF", path+"/multipleOf")
	case reader.MultipleOf.Sign() == 0 || !new(big.Rat).Quo(writer.MultipleOf, reader.MultipleOf).IsInt():
		c.reportChanged("MULTIPLE_OF", path+"/multipleOf")
	}
}

// numberWords returns how many machine words the limits of a number take.
func numberWords(s *compiler.Schema) (words int) {
	for _, n := range []*big.Rat{s.Maximum, s.Minimum, s.ExclusiveMaximum, s.ExclusiveMinimum, s.MultipleOf} {
		if n != nil {
			words += len(n.Num().Bits()) + len(n.Denom().Bits())
		}
	}
	return words
}

func (c comparison) compareEnums(reader, writer *compiler.Schema, path string) {
	allowed := c.enumValues(reader)
	for value := range c.enumValues(writer) {
		if !allowed[value] {
			c.Add("ENUM_ARRAY_NARROWED", path+"/enum",
				"The {reader} schema does not allow %s at path '%s/enum', and the {writer} schema does",
				value, "#"+path)
			return
		}
	}
}

// bytesPerValue is how many bytes of JSON take as long to write as one part takes to compare.
const bytesPerValue = 4

// enumValues returns the JSON of the values that an enum, or a constant, allows.
func (c comparison) enumValues(s *compiler.Schema) map[string]bool {
	var values []any
	if s.Const != nil {
		values = []any{*s.Const} // "const" takes precedence over "enum"
	} else {
		values = s.Enum.Values
	}

	texts := map[string]bool{}
	for _, value := range values {
		text, err := json.Marshal(value)
		if err != nil {
			text = fmt.Append(nil, value) // impossible, since it came from JSON
		}
		if !c.Spend(1 + len(text)/bytesPerValue) {
			break
		}
		texts[string(text)] = true
	}
	return texts
}

// compareConditions compares "if", "then" and "else". The branches are only comparable if both "if" are equivalent.
func (c comparison) compareConditions(reader, writer *compiler.Schema, path string) {
	isSameIf := c.CanRead(whole(reader.If), whole(writer.If)) && c.CanRead(whole(writer.If), whole(reader.If))
	if !isSameIf {
		c.reportChanged("IF", path+"/if")
		return
	}
	c.compareOptional("THEN", path+"/then", reader.Then, writer.Then)
	c.compareOptional("ELSE", path+"/else", reader.Else, writer.Else)
}

// compareOptional compares schemas that may be missing. A missing one allows everything.
func (c comparison) compareOptional(kind, path string, reader, writer *compiler.Schema) {
	switch {
	case reader == nil:
	case writer == nil:
		c.reportAdded(kind, path)
	default:
		c.Compare(whole(reader), whole(writer), path)
	}
}

// compareMax compares an upper limit. The reader may raise or remove it.
func (c comparison) compareMax(kind, path string, reader, writer *big.Rat) {
	switch {
	case reader == nil:
	case writer == nil:
		c.reportAdded(kind, path)
	case reader.Cmp(writer) < 0:
		c.Add(kind+"_DECREASED", path,
			"The value at path '%s' in the {reader} schema is less than its value in the {writer} schema", "#"+path)
	}
}

// compareMin compares a lower limit. The reader may lower or remove it.
func (c comparison) compareMin(kind, path string, reader, writer *big.Rat) {
	switch {
	case reader == nil:
	case writer == nil:
		c.reportAdded(kind, path)
	case reader.Cmp(writer) > 0:
		c.Add(kind+"_INCREASED", path,
			"The value at path '%s' in the {reader} schema is more than its value in the {writer} schema", "#"+path)
	}
}

// reportAdded adds the problem that the reader has a condition that the writer does not have.
func (c comparison) reportAdded(kind, path string) {
	c.Add(kind+"_ADDED", path,
		"The keyword at path '%s' in the {reader} schema is not present in the {writer} schema", "#"+path)
}

func (c comparison) reportChanged(kind, path string) {
	c.Add(kind+"_CHANGED", path,
		"The value at path '%s' is different between the {reader} and {writer} schema", "#"+path)
}

func toRat(n *int) *big.Rat {
	if n == nil {
		return nil
	}
	return big.NewRat(int64(*n), 1)
}
