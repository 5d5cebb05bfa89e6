package lakeproxy

import (
	"bytes"
	"encoding/json"
	"path"
)

// deltaTables follows the logs of Delta tables without partitions.
type deltaTables struct {
	column string
	tables map[string]map[deltaFileID]int64 // by folder: the upper bound of the column in each file
}

// deltaFileID identifies a file in the log. A commit that replaces a deletion vector adds and removes the same path.
type deltaFileID struct {
	path   string
	vector deltaVector
}

type deltaVector struct {
	PathOrInlineDv string
	Offset         int
}

type deltaFileAction struct {
	Path           string
	Stats          string
	DeletionVector deltaVector
}

func (a *deltaFileAction) id() deltaFileID { return deltaFileID{a.Path, a.DeletionVector} }

func newDeltaTables(column string) *deltaTables {
	return &deltaTables{column: column, tables: map[string]map[deltaFileID]int64{}}
}

func (t *deltaTables) readCommit(name string, log []byte) ([]Commit, error) {
	folder := path.Dir(path.Dir(name))
	if t.tables[folder] == nil {
		t.tables[folder] = map[deltaFileID]int64{}
	}
	files := t.tables[folder]

	for actions := json.NewDecoder(bytes.NewReader(log)); actions.More(); {
		var action struct{ Add, Remove *deltaFileAction }
		if err := actions.Decode(&action); err != nil {
			return nil, err
		}

		if action.Remove != nil {
			delete(files, action.Remove.id())
		}
		if action.Add != nil {
			var stats struct{ MaxValues map[string]any }
			if err := json.Unmarshal([]byte(action.Add.Stats), &stats); err != nil {
				return nil, err
			}
			highest, _ := stats.MaxValues[t.column].(float64)
			files[action.Add.id()] = int64(highest)
		}
	}

	commit := Commit{Table: path.Base(folder), Files: len(files)}
	for id, highest := range files {
		commit.Highest = max(commit.Highest, highest)
		if id.vector != (deltaVector{}) {
			commit.Files++
		}
	}
	commit.MostFiles = commit.Files
	return []Commit{commit}, nil
}
