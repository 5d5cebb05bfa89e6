package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// results are the tests of a suite that have passed. Its file has a line for each. The zero value has no file.
type results struct {
	path   string
	passed map[testID]bool
}

func openResults(path string, isFresh bool) (*results, error) {
	r := &results{path: path, passed: map[testID]bool{}}
	if isFresh {
		return r, r.remove()
	}

	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) == 3 {
			r.passed[testID{fields[0], fields[1], fields[2]}] = true
		}
	}
	return r, nil
}

func (r *results) lacks(id testID) bool { return !r.passed[id] }

// add records a test at once, so that it counts even if this process is killed.
func (r *results) add(id testID) error {
	if r.path == "" {
		return nil
	}
	r.passed[id] = true

	if err := os.MkdirAll(filepath.Dir(r.path), 0o755); err != nil {
		return err
	}
	file, err := os.OpenFile(r.path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, id.pass, id.folder, id.name)
	return errors.Join(err, file.Close())
}

// remove deletes the file, so that the next run has all tests.
func (r *results) remove() error {
	if r.path == "" {
		return nil
	}
	return os.RemoveAll(r.path)
}
