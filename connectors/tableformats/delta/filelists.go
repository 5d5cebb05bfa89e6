package delta

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"uuid"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

// A staging table can have many thousands of files, each with its statistics. Every commit has the whole state as one string, and
// Spark limits the length of that. So the files are listed in objects beside the table, and the state has only their names.
//
// A list never changes. A commit that changes the staged files writes one more list, with only those changes. That list also takes
// the place of the newest lists unless they are much longer, as in a log-structured merge tree. So a state names only a few lists,
// and each file is written again only a few times.
//
// The name of a list has the number of the commit for which it was written. Once the log has that number, a list that the state
// does not name can never be needed. So no rule about the age of orphans has to protect a list that is in use.

// listPrefix begins the name of a list. A VACUUM spares the names that begin with an underscore.
const listPrefix = "_penstock-staged-"

// fileList has changes of the files of a staging table.
type fileList struct {
	name  string
	Files map[string]*logtables.File `json:"files"` // by path; nil removes the file of an earlier list
}

// fileLists are the lists of a staging table, oldest first.
type fileLists []*fileList

func (lists fileLists) names() (names []string) {
	for _, list := range lists {
		names = append(names, list.name)
	}
	return names
}

// files returns the files that the lists add up to.
func (lists fileLists) files() map[string]*logtables.File {
	files := map[string]*logtables.File{}
	for _, list := range lists {
		maps.Copy(files, list.Files)
	}
	maps.DeleteFunc(files, isRemoval)
	return files
}

func isRemoval(_ string, f *logtables.File) bool { return f == nil }

// advance returns the lists that add up to some files. If added is not nil, it is the last one, and is yet to be named and stored.
func (lists fileLists) advance(files map[string]*logtables.File) (next fileLists, added *fileList) {
	if len(files) == 0 {
		return nil, nil
	}

	before, changes := lists.files(), map[string]*logtables.File{}
	for path, f := range files {
		if before[path] != f {
			changes[path] = f
		}
	}
	for path := range before {
		if files[path] == nil {
			changes[path] = nil
		}
	}
	if len(changes) == 0 {
		return lists, nil
	}

	for len(lists) > 0 && len(lists[len(lists)-1].Files) <= 2*len(changes) {
		merged := maps.Clone(lists[len(lists)-1].Files)
		maps.Copy(merged, changes)
		lists, changes = lists[:len(lists)-1], merged
	}
	if len(lists) == 0 {
		maps.DeleteFunc(changes, isRemoval)
	}

	added = &fileList{Files: changes}
	return append(slices.Clip(lists), added), added
}

// memoryBytes estimates what the lists keep in memory.
func (lists fileLists) memoryBytes() (size int64) {
	for _, list := range lists {
		for _, f := range list.Files {
			if f != nil {
				size += bytesPerFile + int64(len(f.Stats))
			}
		}
	}
	return size
}

// writeLists returns the lists for the staged files of the next commit, of which it stores the new one.
func (l *tableLog) writeLists(ctx context.Context, files map[string]*logtables.File) (fileLists, error) {
	lists, added := l.lists.advance(files)
	if added == nil {
		return lists, nil
	}

	added.name = fmt.Sprintf("%s%d.%s.json", listPrefix, l.commits, uuid.New().String())
	if err := filestore.Write(ctx, l.folder, added.name, []byte(textOf(added))); err != nil {
		return nil, fmt.Errorf("writing the list of the staged files of %s: %w", l.folder.URL(), err)
	}
	return lists, nil
}

// removeLists removes some lists, except for the kept ones. It leaves those to Clean that it can't remove.
func (l *tableLog) removeLists(ctx context.Context, lists, kept fileLists) {
	unneeded := slices.DeleteFunc(slices.Clone(lists), func(list *fileList) bool { return slices.Contains(kept, list) })
	_ = filestore.RemoveEach(ctx, l.folder, unneeded.names())
}

// isDeadList reports whether a file is a list that neither the version that was loaded last nor any later one has.
func (l *tableLog) isDeadList(e filestore.Entry) bool {
	rest, isList := strings.CutPrefix(e.Name, listPrefix)
	digits, _, _ := strings.Cut(rest, ".")
	commit, err := strconv.ParseInt(digits, 10, 64)
	return isList && err == nil && commit < l.commits && !slices.Contains(l.lists.names(), e.Name)
}

var errOvertaken = errors.New("another task has committed while the lists of the staged files were read")

// readLists sets l.lists to the lists with some names, and reads only those that it does not have yet. If one is lost, it
// sets no lists and reports false. It returns errOvertaken if a later commit may have removed that list.
func (l *tableLog) readLists(ctx context.Context, names []string) (isComplete bool, _ error) {
	known := l.lists
	l.lists = nil
	for _, name := range names {
		if i := slices.Index(known.names(), name); i >= 0 {
			l.lists = append(l.lists, known[i])
			continue
		}

		list, err := l.readList(ctx, name)
		if err != nil {
			return false, err
		}
		if list == nil {
			return false, l.giveUpLists(ctx)
		}
		l.lists = append(l.lists, list)
	}
	return true, nil
}

// giveUpLists forgets the lists of a staging table that lacks one, unless the log has a further commit.
func (l *tableLog) giveUpLists(ctx context.Context) error {
	switch _, err := l.log.Read(ctx, commitName(l.commits)); {
	case err == nil:
		return errOvertaken
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	l.lists = nil
	return nil
}

// readList returns nil for a list that is missing or damaged, and for a name that is not that of a list.
func (l *tableLog) readList(ctx context.Context, name string) (*fileList, error) {
	if !strings.HasPrefix(name, listPrefix) || strings.Contains(name, "/") {
		return nil, nil
	}
	text, err := l.folder.Read(ctx, name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading %s: %w", name, err)
	}

	list := &fileList{name: name}
	if isValid := json.Unmarshal(text, list) == nil && list.Files != nil; !isValid {
		return nil, nil
	}
	return list, nil
}
