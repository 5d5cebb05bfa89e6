package testenv

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

//go:embed iceberg.py
var icebergProgram string

// icebergReader is the Python process that reads Iceberg tables. It takes seconds to start, so all calls share one.
var icebergReader struct {
	sync.Mutex
	requests *json.Encoder
	answers  *json.Decoder
}

// Result is what DuckDB or pyiceberg has read. Values are text, and null is NULL.
type Result struct {
	Columns []string
	Rows    [][]string
	Seconds float64 // that the query took
	CPU     float64 // in seconds
}

// Lines returns the rows in sorted order, each with its values separated by "|".
func (r Result) Lines() []string {
	lines := make([]string, len(r.Rows))
	for i, row := range r.Rows {
		lines[i] = strings.Join(row, "|")
	}
	slices.Sort(lines)
	return lines
}

// DuckDB runs a query in DuckDB, which has the extension iceberg.
func DuckDB(sql string) (Result, error) {
	return askIcebergReader(map[string]any{"sql": sql})
}

// PyIceberg reads a table from a metadata file. properties may say how the storage is reached.
func PyIceberg(metadata string, properties map[string]string) (Result, error) {
	return askIcebergReader(map[string]any{"metadata": metadata, "properties": properties})
}

// PyIcebergInCatalog reads a table through the catalog that the properties describe.
func PyIcebergInCatalog(table string, properties map[string]string) (Result, error) {
	return askIcebergReader(map[string]any{"table": table, "properties": properties})
}

func askIcebergReader(request any) (Result, error) {
	r := &icebergReader
	r.Lock()
	defer r.Unlock()
	if r.requests == nil {
		in, out, err := startIcebergReader()
		if err != nil {
			return Result{}, fmt.Errorf("starting Python (run make deps): %w", err)
		}
		r.requests, r.answers = json.NewEncoder(in), json.NewDecoder(out)
	}

	var answer struct {
		Result
		Error string
	}
	if err := errors.Join(r.requests.Encode(request), r.answers.Decode(&answer)); err != nil {
		return Result{}, fmt.Errorf("asking DuckDB or pyiceberg (run make deps): %w", err)
	}
	if answer.Error != "" {
		return Result{}, errors.New(answer.Error)
	}
	return answer.Result, nil
}

func startIcebergReader() (in io.WriteCloser, out io.Reader, err error) {
	python := exec.Command(filepath.Join(Cache(), "venv", "bin", "python"), "-c", icebergProgram)
	python.Stderr = os.Stderr
	if in, err = python.StdinPipe(); err != nil {
		return nil, nil, err
	}
	if out, err = python.StdoutPipe(); err != nil {
		return nil, nil, err
	}
	if err := python.Start(); err != nil {
		return nil, nil, err
	}

	OnStop(func() {
		_ = in.Close() // it ends with its input
		_ = python.Wait()
	})
	return in, out, nil
}
