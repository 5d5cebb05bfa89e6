package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode"

	"gopkg.in/yaml.v3"
)

// format is the value of --output.
type format string

const (
	tableFormat = "table"
	jsonFormat  = "json"
	yamlFormat  = "yaml"
	nameFormat  = "name" // the first column of the table
)

var formats = []string{tableFormat, jsonFormat, yamlFormat, nameFormat}

func (f *format) String() string { return string(*f) }
func (f *format) Type() string   { return "format" }

func (f *format) Set(name string) error {
	if !slices.Contains(formats, name) {
		return fmt.Errorf("must be one of %s", strings.Join(formats, ", "))
	}
	*f = format(name)
	return nil
}

// table is a result as people see it.
type table struct {
	header []string
	rows   [][]string
	footer string // lines below the table
}

func newTable(header ...string) *table { return &table{header: header} }

func (t *table) add(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = cmp.Or(oneLine(fmt.Sprint(cell)), "-")
	}
	t.rows = append(t.rows, row)
}

func (t *table) String() string {
	var text strings.Builder
	columns := tabwriter.NewWriter(&text, 0, 0, 3, ' ', 0)
	fmt.Fprintln(columns, strings.Join(t.header, "\t"))
	for _, row := range t.rows {
		fmt.Fprintln(columns, strings.Join(row, "\t"))
	}
	_ = columns.Flush() // a builder does not fail
	return text.String() + t.footer
}

// names returns the first column. A name that neighbouring rows share is there once.
func (t *table) names() string {
	var names []string
	for _, row := range t.rows {
		names = append(names, row[0]+"\n")
	}
	return strings.Join(slices.Compact(names), "")
}

// print prints a result in the format that the user has chosen: the value for scripts, or the table for people.
func (s *session) print(value any, t *table) error {
	switch s.format {
	case jsonFormat:
		encoder := newJSONEncoder(s.stdout)
		encoder.SetIndent("", "  ")
		return encoder.Encode(value)
	case yamlFormat:
		return writeYAML(s.stdout, value)
	case nameFormat:
		return s.printText(t.names())
	}
	return s.printText(t.String())
}

// printItem prints one of many results that follow each other: as a line of JSON or text, or as a YAML document.
func (s *session) printItem(value any, text string) error {
	switch s.format {
	case jsonFormat:
		return newJSONEncoder(s.stdout).Encode(value)
	case yamlFormat:
		s.beginDocument()
		return writeYAML(s.stdout, value)
	case nameFormat:
		return usageErrorf("there are no names to print: leave out --output name")
	}
	return s.printText(oneLine(text) + "\n")
}

// beginDocument separates a result from the one before, if the format needs that.
func (s *session) beginDocument() {
	if s.format == yamlFormat {
		fmt.Fprintln(s.stdout, "---")
	}
}

func (s *session) printText(text string) error {
	_, err := io.WriteString(s.stdout, printable(text))
	return err
}

// notef prints a line for the user that is not part of the result.
func (s *session) notef(format string, args ...any) {
	fmt.Fprintln(s.stderr, printable(fmt.Sprintf(format, args...)))
}

// outcome is what a command has done to one connector, topic, group or context.
type outcome struct {
	Name   string `json:"name"`
	Result string `json:"result"`
}

func (s *session) printOutcomes(outcomes ...outcome) error {
	t := newTable("NAME", "RESULT")
	for _, o := range outcomes {
		t.add(o.Name, o.Result)
	}
	return s.print(outcomes, t)
}

// writeYAML writes a value with the member names and the order that it has in JSON.
func writeYAML(out io.Writer, value any) error {
	var encoded strings.Builder
	if err := newJSONEncoder(&encoded).Encode(value); err != nil {
		return err
	}
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(encoded.String()), &document); err != nil {
		return err
	}
	clearStyle(&document)

	encoder := yaml.NewEncoder(out)
	encoder.SetIndent(2)
	return cmp.Or(encoder.Encode(&document), encoder.Close())
}

// needsQuotes matches text of several lines, whose white space the encoder may change, and what YAML 1.1 takes for a
// boolean, a time or a merge.
var needsQuotes = regexp.MustCompile(`\n|^(?i:y|n|yes|no|on|off|[\d:]+|<<)$`)

// clearStyle removes the braces and quotes that a node has from JSON. The encoder adds those that are needed.
func clearStyle(node *yaml.Node) {
	if !needsQuotes.MatchString(node.Value) {
		node.Style = 0
	}
	for _, child := range node.Content {
		clearStyle(child)
	}
}

func newJSONEncoder(out io.Writer) *json.Encoder {
	encoder := json.NewEncoder(terminalWriter{out})
	encoder.SetEscapeHTML(false)
	return encoder
}

// terminalWriter makes what is written printable. No character may be split between two writes.
type terminalWriter struct{ out io.Writer }

func (w terminalWriter) Write(text []byte) (int, error) {
	if _, err := io.WriteString(w.out, printable(string(text))); err != nil {
		return 0, err
	}
	return len(text), nil
}

// printable escapes what could control a terminal or reorder its text (I2). It does so as JSON does, so JSON keeps its
// meaning.
func printable(text string) string {
	isUnsafe := func(r rune) bool {
		isControl := unicode.IsControl(r) && r != '\n' && r != '\t'
		return isControl || r == unicode.ReplacementChar || unicode.Is(unicode.Bidi_Control, r)
	}
	if !strings.ContainsFunc(text, isUnsafe) {
		return text
	}

	var escaped strings.Builder
	for _, r := range text {
		if isUnsafe(r) {
			fmt.Fprintf(&escaped, `\u%04x`, r)
		} else {
			escaped.WriteRune(r)
		}
	}
	return escaped.String()
}

var lineBreakEscaper = strings.NewReplacer("\n", `\n`, "\t", `\t`)

func oneLine(text string) string { return lineBreakEscaper.Replace(printable(text)) }

// summary returns the beginning of a text, for a cell of a table.
func summary(text string) string {
	const maxLength = 100

	line, _, _ := strings.Cut(text, "\n")
	if runes := []rune(line); len(runes) > maxLength {
		return string(runes[:maxLength]) + "…"
	}
	return line
}
