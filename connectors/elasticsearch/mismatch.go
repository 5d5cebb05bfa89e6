package elasticsearch

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Elasticsearch never changes the type of a field, and it converts values without telling: a field of the type integer
// takes 2.75 and indexes 2, one of the type date takes 20260131 as a time in 1970, and one of the type text sorts 10 before 9.
// So each schema is compared with the mapping before its first record is written.

// mismatch is a field whose values the mapping of an index can't hold exactly.
type mismatch struct {
	path  string
	node  *node
	field mapping // in the index
}

// findMismatches returns the fields of a document that don't fit the properties of an index.
func findMismatches(document *node, index string, properties map[string]any, chosen chosenTypes) []mismatch {
	var found []mismatch
	walkFields(document, "", func(path string, n *node) {
		if field := findField(properties, path); field != nil && !fits(n, field, chosen.of(index, path)) {
			found = append(found, mismatch{path: path, node: n, field: field})
		}
	})
	return found
}

// fits reports whether the values of a node may be written to a field. chosen is the field's type in field.types, or "".
func fits(n *node, field mapping, chosen string) bool {
	switch mapped := typeOf(field); {
	case mapped == chosen:
		return !cutsFractions(mapped, n) // the entry may be from an earlier change of the column
	case isFromSchema(field):
		return isSameOrWider(mapped, n)
	default:
		return canHold(mapped, n)
	}
}

func cutsFractions(mapped string, n *node) bool {
	hasFractions := n.kind == kindFloat32 || n.kind == kindFloat64 || n.kind == kindDecimal && n.scale > 0
	return hasFractions && isIntegerType(mapped)
}

// warnOfCutFractions warns if a schema that is ignored has fractions in a field which Elasticsearch has taken for an integer.
func (x *indices) warnOfCutFractions(need indexNeed, chosen chosenTypes, properties map[string]any) {
	if need.ignored == nil {
		return
	}
	document, err := x.t.transcoder.node(need.ignored)
	if err != nil { // its records have failed already
		return
	}

	const maxIntegers = 1000 // an index has no more fields by default
	state, served := x.stateOf(need.index), x.servedName(need.index)
	if state.integers == nil {
		state.integers = map[string]bool{}
	}

	walkFields(document, "", func(path string, n *node) {
		mapped := chosen.of(served, path)
		if field := findField(properties, path); field != nil {
			mapped = typeOf(field)
		} else if mapped == "" && state.integers[path] { // the documents that will map it are still under way
			mapped = "long"
		}
		if n.kind == kindInt && len(state.integers) < maxIntegers {
			state.integers[path] = true
		}

		if cutsFractions(mapped, n) && chosen.of(served, path) != mapped {
			x.warnOfCutField(served, path, mapped)
		}
	})
}

// walkFields calls visit for all fields inside a node, at any depth. For an array it passes the node of the elements.
func walkFields(n *node, prefix string, visit func(path string, n *node)) {
	enter := func(name string, field *node) {
		for field.kind == kindArray {
			field = field.elem
		}
		visit(prefix+name, field)
		walkFields(field, prefix+name+".", visit)
	}

	switch n.kind {
	case kindStruct:
		for i, field := range n.schema.Fields() {
			enter(field.Name, n.fields[i].node)
		}
	case kindEntries:
		enter("key", n.key)
		enter("value", n.elem)
	}
}

// isSameOrWider reports whether a field of the mapped type finds and sorts the values of a node as their own type would.
func isSameOrWider(mapped string, n *node) bool {
	wanted := fieldType(n)
	switch mapped {
	case wanted:
		return true

	case "byte", "short", "integer":
		return n.kind == kindInt && slices.Index(integerTypes, wanted) < slices.Index(integerTypes, mapped)

	case "long":
		isWholeDecimal := n.kind == kindDecimal && n.scale <= 0 // Elasticsearch refuses those that are too large
		return n.kind == kindInt || isWholeDecimal

	case "float":
		return wanted == "byte" || wanted == "short"

	case "double":
		return wanted == "byte" || wanted == "short" || wanted == "integer" || wanted == "float"

	case "text", "keyword":
		return wanted == "text" || wanted == "keyword"
	}
	return false
}

// canHold reports whether a field that somebody else has mapped holds the values of a node. They may mean Elasticsearch to
// convert them. Types that this connector never chooses, such as ip or scaled_float, always count as fitting.
func canHold(mapped string, n *node) bool {
	wanted := fieldType(n)
	switch mapped {
	case "long":
		return isSameOrWider(mapped, n) || n.kind == kindEpochMillis

	case "date", "date_nanos":
		// Users often map strings and epoch numbers to dates. Elasticsearch refuses what is no date.
		return wanted == "date" || n.kind == kindString || wanted == "integer" || wanted == "long"

	case "text", "keyword":
		return wanted != "object"

	case "nested":
		return wanted == "object"

	case "byte", "short", "integer", "float", "double", "boolean", "binary", "object":
		return isSameOrWider(mapped, n)
	}
	return true
}

// retype changes the types of the fields that an earlier schema has mapped, if they don't fit the document's schema.
func retype(properties map[string]any, document *node) {
	for _, m := range findMismatches(document, "", properties, nil) {
		if isFromSchema(m.field) {
			clear(m.field)
			maps.Copy(m.field, fieldMapping(m.node))
		}
	}
}

// commonType returns a type for both the documents that are in the index and those that don't fit it.
func (m mismatch) commonType() string {
	wanted, mapped := fieldType(m.node), typeOf(m.field)
	isInteger := func(name string) bool { return slices.Contains(integerTypes, name) }
	isNumber := func(name string) bool { return isInteger(name) || name == "float" || name == "double" }

	switch {
	case wanted == "object" || mapped == "object" || mapped == "nested":
		return typeNone
	case isInteger(wanted) && isInteger(mapped):
		return wanted
	case isNumber(wanted) && isNumber(mapped):
		return "double"
	case wanted == "text" || mapped == "text":
		return "text"
	}
	return "keyword"
}

// mismatchError returns the error for the records of a schema with mismatches. It tells the user what to do.
func (s *settings) mismatchError(index string, mismatches []mismatch, chosen chosenTypes) error {
	var problems, entries []string
	needsRebuild, isMendedBySnapshot := false, s.writeOp != opCreate && s.Raw[snapshotSourceKey] == ""
	for _, m := range mismatches {
		mapped := typeOf(m.field)
		problems = append(problems, fmt.Sprintf("field %s is %s in the record, but %s in the index",
			m.path, describeType(m.node), mapped))

		better := chosen.of(index, m.path)
		isMendedBySnapshot = isMendedBySnapshot && isFromSchema(m.field) && better == ""
		if better == "" || cutsFractions(better, m.node) {
			better = m.commonType()
			entries = append(entries, index+":"+m.path+":"+better)
		}
		needsRebuild = needsRebuild || better != mapped
	}

	text := fmt.Sprintf("the mapping of index %s can't hold the record exactly: %s.", index, strings.Join(problems, "; "))
	if isMendedBySnapshot && !s.keepsEachChange() {
		text += fmt.Sprintf(" For the table of a database, run `%s`, which gives the index the new type. Otherwise:",
			s.snapshotReloadCommand())
	}
	if len(entries) > 0 {
		text += fmt.Sprintf(" Add %s to the connector's key %s.", strings.Join(entries, ","), fieldTypesKey)
	}

	switch {
	case !needsRebuild:
	case isMendedBySnapshot:
		text += fmt.Sprintf(" The type changes when the index is rebuilt with `%s`.", s.reloadCommand())
	default:
		text += " The type changes when the index is rebuilt. " + s.rebuildAdvice()
	}
	return &recordError{text}
}

// describeType returns the name of a node's type for users, such as INT32 or Decimal.
func describeType(n *node) string {
	if _, isLogical := logicalKind(n.schema); isLogical {
		name := n.schema.Name()
		return name[strings.LastIndex(name, ".")+1:]
	}
	return strings.ToUpper(n.schema.Type().String())
}
