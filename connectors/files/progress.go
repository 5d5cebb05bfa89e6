package files

import (
	"errors"
	"fmt"
	"hash/fnv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
)

// progress is the offset of a file. docs/connectors/files-source.md describes it.
type progress struct {
	version string
	at      filereader.Position
	isDone  bool
	flaw    string // why something of the file was skipped; empty if nothing was
}

func (p progress) offset() connectapi.Offset {
	return connectapi.NewOffset(
		"version", p.version,
		"offset", p.at.Offset,
		"row", p.at.Row,
		"checksum", int64(p.at.Checksum),
		"done", p.isDone,
		"error", p.flaw,
	)
}

func parseProgress(o connectapi.Offset) (p progress, err error) {
	fields, fieldsErr := o.Fields()
	version, versionErr := o.Text("version")
	offset, offsetErr := o.Int64("offset")
	row, rowErr := o.Int64("row")
	checksum, checksumErr := o.Int64("checksum")
	if err := errors.Join(fieldsErr, versionErr, offsetErr, rowErr, checksumErr); err != nil {
		return p, err
	}
	if offset < 0 || row < 0 {
		return p, errors.New("it is negative")
	}

	p = progress{version: version, at: filereader.Position{Offset: offset, Row: row, Checksum: uint32(checksum)}}
	p.isDone, _ = fields["done"].(bool)
	p.flaw, _ = fields["error"].(string)
	return p, nil
}

// fileState is what a task knows of a file that it has begun.
type fileState struct {
	progress
	isDurable bool // the progress is

	incompleteVersion string // which is not tried again
}

func (s *settings) partitionOf(name string) connectapi.Partition {
	return connectapi.NewPartition("location", s.location, "file", name)
}

// owns reports whether a file belongs to this task.
func (s *settings) owns(name string) bool {
	h := fnv.New64a()
	h.Write([]byte(name))
	return int(h.Sum64()>>32)%s.TaskCount == s.TaskIndex
}

// readOffsets returns the states of the task's files by their names.
func (s *settings) readOffsets(committed map[connectapi.Partition]connectapi.Offset) (map[string]*fileState, error) {
	states := map[string]*fileState{}
	for partition, offset := range committed {
		location, _ := partition.Text("location")
		name, _ := partition.Text("file")
		if location != s.location || !s.owns(name) || offset == "" {
			continue
		}

		p, err := parseProgress(offset)
		if err != nil {
			return nil, fmt.Errorf("the committed offset of file %s can't be read: %w. Correct or delete it", name, err)
		}
		if p.isDone && s.cleansUp(p) { // it may be gone already, and another file with the same start may have its name
			p.at = filereader.Position{}
		}
		states[name] = &fileState{progress: p, isDurable: true}
	}
	return states, nil
}
