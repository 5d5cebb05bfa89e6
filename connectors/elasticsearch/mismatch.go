package elasticsearch

import (
	"fmt"
	"slices"
	"strings"
)

// Elasticsearch never changes the type of a field, and it converts values without telling: a field of the type integer
// takes 2.75 and indexes 2. So each schema is compared with the mapping before its first record is written.

// mismatch is a field whose values the mapping of an index can't hold exactly.
type mismatch struct {
	path   string
	node   *node
	mapped string // the type in the index
}

// findMismatches returns the fields of a document that don't fit the properties of an index. A field always fits the
// type that the user has chosen for it.
func findMismatches(document *node, index string, properties map[string]any, chosen chosenTypes) []mismatch {
	var found []mismatch
	walkFields(document, "", func(path string, n *node) {
		field := findField(properties, path)
		if field == nil {
			return
		}
		if mapped := typeOf(field); mapped != chosen.of(index, path) && !canHold(mapped, n) {
			found = append(found, mismatch{path: path, node: n, mapped: mapped})
		}
	})
	return found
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

// canHold reports whether a field of the mapped type holds the values of a node without changing them. Types that this
// connector never chooses, such as ip or scaled_float, are somebody's decision, and count as fitting.
func canHold(mapped string, n *node) bool {
	wanted := fieldType(n)
	switch mapped {
	case wanted:
		return true

	case "byte", "short", "integer":
		return n.kind == kindInt && slices.Index(integerTypes, wanted) < slices.Index(integerTypes, mapped)

	case "long":
		isWholeDecimal := n.kind == kindDecimal && n.scale <= 0 // Elasticsearch refuses those that are too large
		return n.kind == kindInt || n.kind == kindEpochMillis || isWholeDecimal

	case "float":
		return wanted == "byte" || wanted == "short"

	case "double":
		return wanted == "byte" || wanted == "short" || wanted == "integer" || wanted == "float"

	case "date", "date_nanos":
		// Users often map strings and epoch numbers to dates. Elasticsearch refuses what is no date.
		return wanted == "date" || n.kind == kindString || wanted == "integer" || wanted == "long"

	case "text", "keyword":
		return wanted != "object"

	case "nested":
		return wanted == "object"

	case "boolean", "binary", "object":
		return false
	}
	return true
}

// commonType returns a type for both the documents that are in the index and those that don't fit it.
func (m mismatch) commonType() string {
	wanted := fieldType(m.node)
	isInteger := func(name string) bool { return slices.Contains(integerTypes, name) }
	isNumber := func(name string) bool { return isInteger(name) || name == "float" || name == "double" }

	switch {
	case wanted == "object" || m.mapped == "object" || m.mapped == "nested":
		return typeNone
	case isInteger(wanted) && isInteger(m.mapped):
		return wanted
	case isNumber(wanted) && isNumber(m.mapped):
		return "double"
	case wanted == "text":
		return "text"
	}
	return "keyword"
}

// mismatchError returns the error for the records of a schema with mismatches. It tells the user what to do.
func (s *settings) mismatchError(index string, mismatches []mismatch, chosen chosenTypes) error {
	var problems, entries []string
	needsRebuild := false
	for _, m := range mismatches {
		problems = append(problems, fmt.Sprintf("field %s is %s in the record, but %s in the index",
			m.path, describeType(m.node), m.mapped))

		better := chosen.of(index, m.path)
		if better == "" {
			better = m.commonType()
			entries = append(entries, index+":"+m.path+":"+better)
		}
		needsRebuild = needsRebuild || better != m.mapped
	}

	text := fmt.Sprintf("the mapping of index %s can't hold the record exactly: %s.", index, strings.Join(problems, "; "))
	if len(entries) > 0 {
		text += fmt.Sprintf(" Add %s to the connector's key %s.", strings.Join(entries, ","), fieldTypesKey)
	}
	if needsRebuild {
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
