package transform

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/runtime/convert"
)

// The results of cases that yield no record or value.
const (
	refused = "refused"
	failed  = "failed"
	dropped = "dropped"
)

// testCase is a chain or a converter with one input. testdata/README.md describes the files.
type testCase struct {
	setup, input string
	differs      bool // our result is deliberately not that of Java
}

func (c testCase) String() string { return c.setup + "  <-  " + c.input }

var caseFiles = []string{"kafka", "debezium", "converters"}

func readLines(t testing.TB, file string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(text), "\n")
}

func readCases(t testing.TB, name string) []testCase {
	var cases []testCase
	var setups []string
	for _, line := range readLines(t, name+".cases") {
		switch {
		case line == "":
			setups = nil
		case line[0] == '#':
		case line[0] != ' ':
			setups = append(setups, line)
		default:
			inputs, differs := strings.CutPrefix(strings.TrimSpace(line), "differs: ")
			for _, setup := range setups {
				for input := range strings.SplitSeq(inputs, " | ") {
					cases = append(cases, testCase{setup: setup, input: input, differs: differs})
				}
			}
		}
	}
	return cases
}

// splitSetup splits "Class; key=value; key=value".
func splitSetup(setup string) (class string, cfg map[string]string) {
	parts := strings.Split(setup, "; ")
	cfg = map[string]string{}
	for _, part := range parts[1:] {
		key, value, _ := strings.Cut(part, "=")
		cfg[key] = value
	}
	return parts[0], cfg
}

// configOf returns the configuration of a connector for the setup of a chain.
func configOf(setup string) map[string]string {
	cfg := map[string]string{}
	add := func(listKey, alias, setup string) {
		class, keys := splitSetup(setup)
		keys["type"] = fullName(class)
		for key, value := range keys {
			cfg[listKey+"."+alias+"."+key] = value
		}
		cfg[listKey] = strings.TrimPrefix(cfg[listKey]+","+alias, ",")
	}

	for i, step := range strings.Split(setup, " >> ") {
		alias := fmt.Sprint("t", i)
		step, predicate, hasPredicate := strings.Cut(step, " if ")
		add("transforms", alias, step)
		if hasPredicate {
			add("predicates", alias, predicate)
			cfg["transforms."+alias+".predicate"] = alias
		}
	}
	return cfg
}

func fullName(name string) string {
	asTransform, _ := transforms().find(name)
	asPredicate, _ := predicates().find(name)
	return cmp.Or(asTransform.Name, asPredicate.Name, name)
}

// converterCase is what the setup of a converter says.
type converterCase struct {
	Action string // write, read, write-header or read-header
	Class  string
	Config map[string]string
}

// converter returns nil for the case of a chain.
func (c testCase) converter() *converterCase {
	if !strings.HasPrefix(c.setup, "write") && !strings.HasPrefix(c.setup, "read") {
		return nil
	}
	action, setup, _ := strings.Cut(c.setup, " ")
	class, cfg := splitSetup(setup)
	class, _ = convert.Resolve(class)
	return &converterCase{Action: action, Class: cmp.Or(class, convert.SimpleHeader), Config: cfg}
}

func (c *converterCase) reads() bool { return strings.HasPrefix(c.Action, "read") }

func inputBytes(input string) []byte {
	if input == "tombstone" {
		return nil
	}
	if unquoted, err := strconv.Unquote(input); err == nil {
		return []byte(unquoted)
	}
	return []byte(input)
}

func describeBytes(data []byte) string {
	if data == nil {
		return "null"
	}
	return fmt.Sprintf("%#q", data)
}

// withJavasDefaults adds the settings in which our defaults differ from those of Java, unless a configuration has them. prefixes
// are those of its transforms, or "" for a converter.
func withJavasDefaults(cfg map[string]string, prefixes ...string) map[string]string {
	complete := map[string]string{}
	for _, prefix := range prefixes {
		complete[prefix+"replace.null.with.default"], complete[prefix+"undeclared.members"] = "true", "drop"
	}
	maps.Copy(complete, cfg)
	return complete
}

// newChain returns the chain of a case. Like Java's, it replaces nulls and drops truncations.
func (c testCase) newChain() (*Chain, error) {
	var prefixes []string
	for i := range strings.Count(c.setup, " >> ") + 1 {
		prefixes = append(prefixes, fmt.Sprintf("transforms.t%d.", i))
	}

	chain, err := New(withJavasDefaults(configOf(c.setup), prefixes...))
	if err == nil {
		chain.DropTruncations()
	}
	return chain, err
}

// run returns our result with the defaults of Java, and the error if it is refused or failed.
func (c testCase) run(t testing.TB) (string, error) {
	if converter := c.converter(); converter != nil {
		return converter.run(t.Context(), c.input)
	}
	chain, err := c.newChain()
	if err != nil {
		return refused, err
	}

	input := inputRecord(c.input)
	var results [2]string // the second one comes from caches and used buffers
	for i := range results {
		r := *input
		r.Headers = slices.Clone(r.Headers)
		switch keep, err := chain.Apply(t.Context(), &r); {
		case err != nil:
			return failed, err
		case !keep:
			return dropped, nil
		}
		results[i] = describeChange(input, &r)
	}

	if results[0] != results[1] {
		t.Errorf("%s: the same record has the results %q", c, results)
	}
	return results[0], nil
}

func (c *converterCase) run(ctx context.Context, input string) (string, error) {
	options, record := convert.Options{Kind: convert.Value}, &kgo.Record{Topic: "shop.orders"}
	cfg := withJavasDefaults(c.Config, "")
	forHeaders, err := convert.NewHeader(c.Class, options, cfg)
	if err != nil {
		return refused, err
	}
	forValues, _ := convert.New(c.Class, options, cfg) // it only fails for the class that is only for headers

	var data []byte
	var v connectapi.Value
	switch c.Action {
	case "write":
		data, err = forValues.Encode(ctx, record, inputValue(input))
	case "write-header":
		data, err = forHeaders.Encode(ctx, record, inputValue(input))
	case "read":
		v, err = forValues.Decode(ctx, record, inputBytes(input))
	case "read-header":
		v = forHeaders.Decode(ctx, record, inputBytes(input))
	}

	switch {
	case err != nil:
		return failed, err
	case c.reads():
		return describeValue(v), nil
	}
	return describeBytes(data), nil
}

func TestResultsAreThoseOfJava(t *testing.T) {
	var differences []byte
	for _, name := range caseFiles {
		lines := readLines(t, name+".golden")
		for i, c := range readCases(t, name) {
			if 2*i+1 >= len(lines) || lines[2*i] != c.String() {
				t.Fatalf("%s.golden lacks the case %s; see testdata/README.md", name, c)
			}
			want := strings.TrimPrefix(lines[2*i+1], "\t")

			got, err := c.run(t)

			switch {
			case c.differs && got == want:
				t.Errorf("%s is marked as different, but is not", c)
			case c.differs:
				differences = fmt.Appendf(differences, "%s\n\tJava: %s\n\tours: %s\n", c, want, got)
			case got != want:
				t.Errorf("%s\nJava: %s\nours: %s (error: %v)", c, want, got, err)
			}
		}
	}
	golden.Compare(t, "differences.golden", differences)
}

// FuzzDamagedValues runs the chains of all cases on other bytes with the same schemas.
func FuzzDamagedValues(f *testing.F) {
	cases := slices.Concat(readCases(f, "kafka"), readCases(f, "debezium"))
	for i := 0; i < len(cases); i += 5 {
		data := inputRecord(cases[i].input).Value.Encoded()
		f.Add(uint(i), data[:len(data)*3/4])
	}

	f.Fuzz(func(t *testing.T, index uint, data []byte) {
		c := cases[index%uint(len(cases))]
		chain, err := New(configOf(c.setup))
		if err != nil {
			return
		}
		r := inputRecord(c.input)
		r.Value = connectapi.NewValue(r.Value.Schema(), data)
		wasValid, original := r.Value.Check() == nil, bytes.Clone(data)

		keep, _ := chain.Apply(t.Context(), r)

		if err := errors.Join(r.Key.Check(), r.Value.Check()); keep && wasValid && err != nil {
			t.Errorf("%s has made a malformed value: %v", c, err)
		}
		if !bytes.Equal(data, original) {
			t.Errorf("%s has changed its input", c)
		}
	})
}
