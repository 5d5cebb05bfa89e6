package values

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// With binlog_row_value_options=PARTIAL_JSON, MySQL logs a list of diffs instead of the new document. A diff consists
// of one of these operations, a path, and unless it removes something, a document.
const (
	diffReplace = iota
	diffInsert
	diffRemove
)

var errPathNotFound = errors.New("the document has no such path")

// jsonNode is a value that can be changed. Only the containers along the path of a diff are taken apart.
type jsonNode struct {
	key        []byte
	value      jsonValue
	isExpanded bool
	members    []jsonNode // of an expanded container
}

// writePatched applies diffs to a value and writes the result.
func (w *jsonWriter) writePatched(value jsonValue, diffs []byte) error {
	root := &jsonNode{value: value}

	for in := (cursor{rest: diffs}); len(in.rest) > 0; {
		operation, path := in.number(1), string(in.packedBytes())
		var operand jsonValue
		if operation != diffRemove {
			operand = jsonRoot(in.packedBytes())
		}
		if in.err != nil || operation > diffRemove {
			return errMalformed
		}

		steps, err := parseJSONPath(path)
		if err == nil {
			err = root.apply(operation, steps, operand)
		}
		if err != nil {
			return fmt.Errorf("applying a partial update to %.100q: %w", path, err)
		}
	}

	return w.writeNode(root)
}

func (w *jsonWriter) writeNode(n *jsonNode) error {
	if !n.isExpanded {
		return w.writeValue(n.value)
	}

	w.beginContainer(n.value)
	for i := range n.members {
		w.beginMember(n.value, i, n.members[i].key)
		if err := w.writeNode(&n.members[i]); err != nil {
			return err
		}
	}
	w.endContainer(n.value)
	return nil
}

func (n *jsonNode) apply(operation uint64, path []jsonStep, operand jsonValue) error {
	if len(path) == 0 {
		if operation != diffReplace {
			return errPathNotFound
		}
		*n = jsonNode{key: n.key, value: operand}
		return nil
	}

	step, rest := path[0], path[1:]
	if step.isIndex && step.index == 0 && !n.value.isArray() { // any other value counts as an array of itself
		return n.apply(operation, rest, operand)
	}

	index, exists, err := n.find(step)
	switch isLast := len(rest) == 0; {
	case err != nil:
		return err
	case isLast && operation == diffInsert && exists && !step.isIndex:
		n.members[index] = jsonNode{key: step.key, value: operand}
	case isLast && operation == diffInsert:
		n.members = slices.Insert(n.members, index, jsonNode{key: step.key, value: operand})
	case !exists:
		return errPathNotFound
	case isLast && operation == diffRemove:
		n.members = slices.Delete(n.members, index, index+1)
	default:
		return n.members[index].apply(operation, rest, operand)
	}
	return nil
}

// find returns the index of a member, or the index where it would be inserted.
func (n *jsonNode) find(step jsonStep) (index int, exists bool, err error) {
	if step.isIndex != n.value.isArray() || step.isIndex == n.value.isObject() {
		return 0, false, errPathNotFound
	}
	if err := n.expand(); err != nil {
		return 0, false, err
	}

	if !step.isIndex { // keys are sorted by length first
		index, exists = slices.BinarySearchFunc(n.members, step.key, func(member jsonNode, key []byte) int {
			return cmp.Or(len(member.key)-len(key), bytes.Compare(member.key, key))
		})
		return index, exists, nil
	}

	index = step.index
	if step.isFromEnd {
		index = len(n.members) - 1 - index
	}
	return min(max(index, 0), len(n.members)), step.index < len(n.members), nil
}

func (n *jsonNode) expand() error {
	if n.isExpanded {
		return nil
	}

	n.isExpanded = true
	return n.value.eachMember(func(key []byte, member jsonValue) error {
		n.members = append(n.members, jsonNode{key: key, value: member})
		return nil
	})
}

// jsonStep is a part of a path: .key, ."key", [1], [last] or [last-1].
type jsonStep struct {
	key       []byte
	index     int
	isIndex   bool
	isFromEnd bool
}

var jsonStepPattern = regexp.MustCompile(`^(?:\.([^".\[]+)|\.("(?:[^"\\]|\\.)*")|\[(last-?)?(\d*)\])`)

func parseJSONPath(path string) ([]jsonStep, error) {
	rest, ok := strings.CutPrefix(path, "$")
	if !ok {
		return nil, errMalformed
	}

	var steps []jsonStep
	for rest != "" {
		match := jsonStepPattern.FindStringSubmatch(rest)
		if match == nil || len(steps) > maxJSONDepth {
			return nil, errMalformed
		}
		rest = rest[len(match[0]):]

		var err error
		key, quotedKey, last, index := match[1], match[2], match[3], match[4]
		step := jsonStep{isIndex: key == "" && quotedKey == "", isFromEnd: last != ""}
		if quotedKey != "" {
			err = json.Unmarshal([]byte(quotedKey), &key)
		} else if index != "" {
			step.index, err = strconv.Atoi(index)
		}
		if err != nil {
			return nil, errMalformed
		}

		step.key = []byte(key)
		steps = append(steps, step)
	}
	return steps, nil
}
