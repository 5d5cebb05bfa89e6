package pattern

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/eventbus/rawjson"
)

var operators = []string{
	"prefix", "suffix", "anything-but", "numeric", "cidr", "exists", "equals-ignore-case", "wildcard", "exactly",
}

const maxWildcards = 5

// parseTest parses an element of a field's list.
func parseTest(element []byte) (test, error) {
	switch {
	case element[0] == '[':
		return test{}, errors.New("a list of values can't have another list in it")
	case element[0] == '"':
		return test{kind: equalsText, text: string(rawjson.Text(element))}, nil
	case isNumber(element):
		n := numberOf(element)
		return test{kind: inRange, low: n, high: n}, nil
	case element[0] != '{':
		return test{kind: equalsWord, text: string(element)}, nil
	}

	operator, operand, err := onlyMember(element)
	if err != nil {
		return test{}, err
	}
	switch operator {
	case "exists":
		return parseExists(operand)
	case "numeric":
		return parseNumeric(operand)
	case "cidr":
		return parseCIDR(operand)
	case "anything-but":
		return parseAnythingBut(operand)
	}
	return parseTextTest(operator, operand)
}

func onlyMember(object []byte) (name string, value []byte, _ error) {
	count := 0
	for n, v := range rawjson.Members(object) {
		name, value, count = string(n), v, count+1
	}
	if count != 1 {
		return "", nil, errors.New(`a filter is an object with one member, such as {"prefix": "order."}`)
	}
	return name, value, nil
}

func isNumber(value []byte) bool { return value[0] == '-' || '0' <= value[0] && value[0] <= '9' }

// numberOf returns the nearest double, which is infinite for a number beyond their range.
func numberOf(value []byte) float64 {
	n, _ := strconv.ParseFloat(string(value), 64)
	if n == 0 {
		return 0 // not -0, which has other bits
	}
	return n
}

func parseExists(operand []byte) (test, error) {
	switch string(operand) {
	case "true":
		return test{kind: isNoneOf}, nil
	case "false":
		return test{kind: isAbsent}, nil
	}
	return test{}, errors.New("exists must be true or false")
}

func parseTextTest(operator string, operand []byte) (test, error) {
	var t test
	switch operator {
	case "exactly":
		t.kind = equalsText
	case "equals-ignore-case":
		t.kind, t.ignoresCase = equalsText, true
	case "prefix":
		t.kind = hasPrefix
	case "suffix":
		t.kind = hasSuffix
	case "wildcard":
		t.kind = fitsWildcard
	default:
		return t, fmt.Errorf("there is no filter %.40q; there are: %s", operator, strings.Join(operators, ", "))
	}

	if t.kind == hasPrefix || t.kind == hasSuffix {
		if name, inner, err := onlyMember(operand); err == nil && name == "equals-ignore-case" {
			t.ignoresCase, operand = true, inner
		}
	}
	if operand[0] != '"' {
		return t, fmt.Errorf("%s needs a string", operator)
	}

	text := rawjson.Text(operand)
	if t.kind == fitsWildcard {
		return parseWildcard(text)
	}
	if t.ignoresCase {
		text = appendLower(nil, text)
	}
	t.text = string(text)
	return t, nil
}

// parseWildcard returns a test whose parts have the texts between the asterisks.
func parseWildcard(text []byte) (test, error) {
	t := test{kind: fitsWildcard}
	var part []byte
	for i := 0; i < len(text); i++ {
		switch rest := text[i:]; {
		case bytes.HasPrefix(rest, []byte(`\*`)), bytes.HasPrefix(rest, []byte(`\\`)):
			i++
			part = append(part, text[i])
		case rest[0] == '\\':
			return t, fmt.Errorf(`wildcard: at position %d, a backslash must be followed by * or by another one`, i)
		case bytes.HasPrefix(rest, []byte("**")):
			return t, fmt.Errorf("wildcard: at position %d, two asterisks follow each other", i)
		case rest[0] == '*':
			t.parts, part = append(t.parts, test{text: string(part)}), nil
		default:
			part = append(part, text[i])
		}
	}

	switch {
	case len(t.parts) == 0:
		return test{kind: equalsText, text: string(part)}, nil
	case len(t.parts) > maxWildcards:
		return t, fmt.Errorf("wildcard: it may have %d asterisks", maxWildcards)
	}
	t.parts = append(t.parts, test{text: string(part)})
	return t, nil
}

func parseAnythingBut(operand []byte) (test, error) {
	operator := ""
	if operand[0] == '{' {
		var err error
		if operator, operand, err = onlyMember(operand); err != nil {
			return test{}, err
		}
		if !slices.Contains([]string{"prefix", "suffix", "equals-ignore-case", "wildcard"}, operator) {
			return test{}, errors.New("anything-but takes values, prefix, suffix, equals-ignore-case or wildcard")
		}
	}

	values := [][]byte{operand}
	if operand[0] == '[' {
		values = slices.Collect(rawjson.Elements(operand))
	}
	if len(values) == 0 {
		return test{}, errors.New("anything-but: the list is empty")
	}

	t := test{kind: isNoneOf}
	for _, value := range values {
		excluded, err := parseExcluded(operator, value)
		if err == nil && isNumber(value) != isNumber(values[0]) {
			err = errors.New("a list can't mix strings and numbers")
		}
		if err != nil {
			return t, fmt.Errorf("anything-but: %w", err)
		}
		t.parts = append(t.parts, excluded)
	}
	return t, nil
}

func parseExcluded(operator string, value []byte) (test, error) {
	switch {
	case value[0] == '{' || value[0] == '[':
		return test{}, errors.New("it needs strings or numbers")
	case operator == "":
		return parseTest(value)
	case string(value) == `""` && (operator == "prefix" || operator == "suffix"):
		return test{}, fmt.Errorf("every string has the empty %s", operator)
	}
	return parseTextTest(operator, value)
}

var errNumeric = errors.New(`numeric needs one comparison, such as [">=", 1], or a lower and then an upper bound, ` +
	`such as [">", 0, "<=", 5]`)

func parseNumeric(operand []byte) (test, error) {
	elements := slices.Collect(rawjson.Elements(operand))
	if len(elements) != 2 && len(elements) != 4 {
		return test{}, errNumeric
	}

	t := test{kind: inRange, low: math.Inf(-1), high: math.Inf(1)}
	for i := 0; i < len(elements); i += 2 {
		comparison := string(rawjson.Text(elements[i]))
		isInOrder := len(elements) == 2 || strings.HasPrefix(comparison, []string{">", "<"}[i/2])
		if !isNumber(elements[i+1]) || !isInOrder {
			return t, errNumeric
		}

		switch n := numberOf(elements[i+1]); comparison {
		case "=":
			t.low, t.high = n, n
		case "!=":
			return test{kind: isNoneOf, parts: []test{{kind: inRange, low: n, high: n}}}, nil
		case ">=":
			t.low = n
		case ">":
			t.low = math.Nextafter(n, math.Inf(1))
		case "<=":
			t.high = n
		case "<":
			t.high = math.Nextafter(n, math.Inf(-1))
		default:
			return t, errNumeric
		}
	}

	if len(elements) == 4 && numberOf(elements[1]) >= numberOf(elements[3]) {
		return t, errors.New("numeric: the lower bound must be less than the upper one")
	}
	return t, nil
}

func parseCIDR(operand []byte) (test, error) {
	prefix, err := netip.ParsePrefix(string(rawjson.Text(operand)))
	if err != nil {
		return test{}, fmt.Errorf("cidr needs a range such as 10.0.0.0/8, not %.60s", operand)
	}

	t := test{kind: inNetwork, bits: uint8(prefix.Bits())}
	t.text = string(appendNetwork(nil, prefix.Addr(), t.bits))
	return t, nil
}
