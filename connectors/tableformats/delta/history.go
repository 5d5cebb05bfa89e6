package delta

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

// DescribeVersions names the first and the last version of the log.
func (l *tableLog) DescribeVersions(ctx context.Context) (string, error) {
	entries, err := l.log.List(ctx, "", "")
	first := l.commits - 1
	for _, e := range entries {
		if number, _, isNumbered := splitName(e.Name); isNumbered {
			first = min(first, number)
		}
	}
	return fmt.Sprintf("versions %d to %d", first, l.commits-1), err
}

// MayHaveBounds reads the lists of staged files and the whole log. These keep the lowest and highest values of files long after
// the files are deleted.
func (l *tableLog) MayHaveBounds(ctx context.Context, s logtables.Selection, isClean func(string) bool) (bool, error) {
	mayHaveRow := func(statsByFile map[string]string) bool {
		for uri, stats := range statsByFile {
			if hasOtherBounds(stats, s) {
				continue
			}
			if path, err := localPath(uri); err != nil || !isClean(path) {
				return true
			}
		}
		return false
	}

	if isFound, err := l.searchLists(ctx, mayHaveRow); isFound || err != nil {
		return isFound, err
	}
	return l.searchLog(ctx, mayHaveRow)
}

// searchLists reports whether the statistics in any list of staged files match. A list that is damaged counts as a match.
func (l *tableLog) searchLists(ctx context.Context, matches func(statsByFile map[string]string) bool) (bool, error) {
	entries, err := l.folder.List(ctx, "", "")
	if err != nil {
		return false, err
	}

	for _, e := range entries {
		if !strings.HasPrefix(e.Name, listPrefix) {
			continue
		}
		list, err := l.readList(ctx, e.Name)
		if err != nil {
			return false, err
		}
		if list == nil || matches(statsOfFiles(list.Files)) {
			return true, nil
		}
	}
	return false, nil
}

// searchLog reports whether the statistics in any action of the log match.
func (l *tableLog) searchLog(ctx context.Context, matches func(statsByFile map[string]string) bool) (bool, error) {
	entries, err := l.log.List(ctx, "", "")
	if err != nil {
		return false, err
	}

	isFound := false
	visit := func(a *action) { isFound = isFound || matches(a.statsByFile()) }

	// A checkpoint only repeats what the checkpoint before it and the commits since then have.
	readCheckpoint, lastCommit := int64(-1), int64(-1)
	for _, e := range entries {
		number, rest, isNumbered := splitName(e.Name)
		if isNumbered && number > max(lastCommit+1, readCheckpoint) { // the log has a gap
			readCheckpoint = -1
		}
		isCheckpoint := isNumbered && strings.HasPrefix(rest, "checkpoint.") && strings.HasSuffix(rest, ".parquet")

		var err error
		switch {
		case logtables.IsAbandoned(e):
			return true, nil
		case isCheckpoint && (readCheckpoint < 0 || readCheckpoint == number):
			readCheckpoint = number
			err = l.readCheckpoint(ctx, e.Name, visit)
		case isNumbered && strings.HasSuffix(rest, "json"):
			lastCommit = number
			var text []byte
			if text, err = l.log.Read(ctx, e.Name); err == nil {
				err = parseCommit(text, visit)
			}
		}

		if errors.Is(err, fs.ErrNotExist) { // it was cleaned meanwhile
			readCheckpoint = -1
		} else if err != nil {
			return false, fmt.Errorf("reading %s/%s: %w", logFolder, e.Name, err)
		}
		if isFound {
			return true, nil
		}
	}
	return false, nil
}

// statsByFile returns the statistics in an action. A state of the first format has those of its staging table.
func (a *action) statsByFile() map[string]string {
	switch {
	case a.Add != nil:
		return map[string]string{a.Add.Path: a.Add.Stats}
	case a.Remove != nil && a.Remove.Stats != "":
		return map[string]string{a.Remove.Path: a.Remove.Stats}
	}

	var v logtables.Version
	_ = json.Unmarshal([]byte(a.stateText()), &v.Replica) // most actions have none
	return statsOfFiles(v.StagedFiles())
}

func statsOfFiles(files map[string]*logtables.File) map[string]string {
	stats := map[string]string{}
	for path, f := range files {
		if f != nil {
			stats[path] = f.Stats
		}
	}
	return stats
}

// hasOtherBounds reports whether the statistics of a file show that it has no selected row.
func hasOtherBounds(text string, s logtables.Selection) bool {
	var stats struct{ MinValues, MaxValues, NullCount map[string]json.RawMessage }
	if json.Unmarshal([]byte(text), &stats) != nil {
		return false
	}

	for i, c := range s.Columns {
		low, high := decodeBound(c.Type, stats.MinValues[c.Name]), decodeBound(c.Type, stats.MaxValues[c.Name])
		if string(stats.NullCount[c.Name]) == "0" && s.IsOutside(i, low, high) {
			return true
		}
	}
	return false
}

// decodeBound returns the bound of an integer or a string, and otherwise nil.
func decodeBound(columnType iceberg.Type, bound json.RawMessage) any {
	var number *int64
	isInteger := columnType == types.Int32 || columnType == types.Int64
	if isInteger && json.Unmarshal(bound, &number) == nil && number != nil {
		return *number
	}
	var text *string
	if columnType == types.String && json.Unmarshal(bound, &text) == nil && text != nil {
		return *text
	}
	return nil
}
