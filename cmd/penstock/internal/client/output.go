package client

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
)

// Format is the value of --output.
type Format string

const (
	TableFormat = "table"
	JSONFormat  = "json"
	YAMLFormat  = "yaml"
	NameFormat  = "name" // the first column of the table
)

var formats = []string{TableFormat, JSONFormat, YAMLFormat, NameFormat}

func (f *Format) String() string { return string(*f) }
func (f *Format) Type() string   { return "format" }

func (f *Format) Set(name string) error {
	if !slices.Contains(formats, name) {
		return fmt.Errorf("must be one of %s", strings.Join(formats, ", "))
	}
	*f = Format(name)
	return nil
}

// Table is a result as people see it.
type Table struct {
	Header []string
	Rows   [][]string
	Footer string // lines below the table
}

// NewTable returns a table without rows.
func NewTable(header ...string) *Table { return &Table{Header: header} }

// Add appends a row. An empty cell is shown as a dash.
func (t *Table) Add(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = cmp.Or(OneLine(fmt.Sprint(cell)), "-")
	}
	t.Rows = append(t.Rows, row)
}

func (t *Table) String() string {
	var text strings.Builder
	columns := tabwriter.NewWriter(&text, 0, 0, 3, ' ', 0)
	fmt.Fprintln(columns, strings.Join(t.Header, "\t"))
	for _, row := range t.Rows {
		fmt.Fprintln(columns, strings.Join(row, "\t"))
	}
	_ = columns.Flush() // a builder does not fail
	return text.String() + t.Footer
}

// names returns the first column. A name that neighbouring rows share is there once.
func (t *Table) names() string {
	var names []string
	for _, row := range t.Rows {
		names = append(names, row[0]+"\n")
	}
	return strings.Join(slices.Compact(names), "")
}

// Print prints a result in the format that the user has chosen: the value for scripts, or the table for people.
func (s *Session) Print(value any, t *Table) error {
	switch s.Format {
	case JSONFormat:
		encoder := NewJSONEncoder(s.Stdout)
		encoder.SetIndent("", "  ")
		return encoder.Encode(value)
	case YAMLFormat:
		return WriteYAML(s.Stdout, value)
	case NameFormat:
		return s.PrintText(t.names())
	}
	return s.PrintText(t.String())
}

// PrintItem prints one of many results that follow each other: as a line of JSON or text, or as a YAML document.
func (s *Session) PrintItem(value any, text string) error {
	switch s.Format {
	case JSONFormat:
		return NewJSONEncoder(s.Stdout).Encode(value)
	case YAMLFormat:
		s.BeginDocument()
		return WriteYAML(s.Stdout, value)
	case NameFormat:
		return exit.UsageErrorf("there are no names to print: leave out --output name")
	}
	return s.PrintText(OneLine(text) + "\n")
}

// BeginDocument separates a result from the one before, if the format needs that.
func (s *Session) BeginDocument() {
	if s.Format == YAMLFormat {
		fmt.Fprintln(s.Stdout, "---")
	}
}

// PrintText prints text to stdout, and escapes what could control a terminal.
func (s *Session) PrintText(text string) error {
	_, err := io.WriteString(s.Stdout, Printable(text))
	return err
}

// Notef prints a line for the user that is not part of the result.
func (s *Session) Notef(format string, args ...any) {
	fmt.Fprintln(s.Stderr, Printable(fmt.Sprintf(format, args...)))
}

// Outcome is what a command has done to one connector, topic, group or context.
type Outcome struct {
	Name   string `json:"name"`
	Result string `json:"result"`
}

// PrintOutcomes prints the result for each name.
func (s *Session) PrintOutcomes(outcomes ...Outcome) error {
	t := NewTable("NAME", "RESULT")
	for _, o := range outcomes {
		t.Add(o.Name, o.Result)
	}
	return s.Print(outcomes, t)
}

// WriteYAML writes a value with the member names and the order that it has in JSON.
func WriteYAML(out io.Writer, value any) error {
	var encoded strings.Builder
	if err := NewJSONEncoder(&encoded).Encode(value); err != nil {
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

// NewJSONEncoder returns an encoder whose output cannot control a terminal.
func NewJSONEncoder(out io.Writer) *json.Encoder {
	encoder := json.NewEncoder(terminalWriter{out})
	encoder.SetEscapeHTML(false)
	return encoder
}

// terminalWriter makes what is written printable. No character may be split between two writes.
type terminalWriter struct{ out io.Writer }

func (w terminalWriter) Write(text []byte) (int, error) {
	if _, err := io.WriteString(w.out, Printable(string(text))); err != nil {
		return 0, err
	}
	return len(text), nil
}

// Printable escapes what could control a terminal or reorder its text (I2). It does so as JSON does, so JSON keeps its
// meaning.
func Printable(text string) string {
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

// OneLine is like Printable, and also escapes line breaks.
func OneLine(text string) string { return lineBreakEscaper.Replace(Printable(text)) }

// Summary returns the beginning of a text, for a cell of a table.
func Summary(text string) string {
	const maxLength = 100

	line, _, _ := strings.Cut(text, "\n")
	if runes := []rune(line); len(runes) > maxLength {
		return string(runes[:maxLength]) + "…"
	}
	return line
}

// ChangeEach calls change for each name, also after a failure, and prints the result for those that succeeded.
func (s *Session) ChangeEach(names []string, result string, change func(name string) error) error {
	var outcomes []Outcome
	var errs []error
	for _, name := range names {
		if err := change(name); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		} else {
			outcomes = append(outcomes, Outcome{name, result})
		}
	}

	if len(outcomes) > 0 {
		errs = append(errs, s.PrintOutcomes(outcomes...))
	}
	return errors.Join(errs...)
}

// NoteWarnings prints warnings to stderr.
func (s *Session) NoteWarnings(warnings []string) {
	for _, warning := range warnings {
		s.Notef("Warning: %s", warning)
	}
}
