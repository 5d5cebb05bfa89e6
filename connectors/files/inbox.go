package files

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
	"github.com/penstockio/penstock/internal/settingname"
)

// The codes of the connector's conditions.
const (
	codeAssumed    = "file-assumption"
	codeCorrected  = "file-values-corrected"
	codeIgnored    = "files-ignored"
	codeIncomplete = "file-incomplete"
	codeSkipped    = "file-skipped"
)

// workName matches the files and folders that programs write before they are finished, or beside their data.
var workName = regexp.MustCompile(`(?i)^(\.|_|~\$|lost\+found$)|\.(tmp|part|partial|filepart|crdownload|processing|error)$`)

// inboxFile is a file that the settings select.
type inboxFile struct {
	storage.Entry
	name      string // its path in the folder
	isSettled bool   // it has not changed for file.minimum.age.ms
	mayGuess  bool   // see guesses.go

	// These are set for containers; see containers.go.
	part    filereader.Part
	base    string // what the names of its tables begin with
	problem error  // why it can't be read, or why its parts are not known
}

// inbox lists the folder. It goes by its own clock for the age of a file, since that of a server may differ, and a copy may
// have the time of its original.
type inbox struct {
	*settings
	status *connectapi.Status // may be nil

	sightings map[string]sighting
	nextList  time.Time

	// These are for pipelines.
	readsNewFormats bool
	unread          []unreadFile // of the last listing
	contents        map[fileVersion]contents
	firstListed     map[string]bool   // the paths to which a copy keeps; nil before its first listing
	lakes           map[string]string // the advice for the folders of lake tables, by their paths
}

// sighting is when a version of a file was first listed.
type sighting struct {
	version   string
	at        time.Time
	isSettled bool
}

func (in *inbox) nameOf(filePath string) string {
	if in.Folder == "." {
		return filePath
	}
	return strings.TrimPrefix(strings.TrimPrefix(filePath, in.Folder), "/")
}

// enters reports whether the files in a folder below the top one count.
func (in *inbox) enters(folder string) bool {
	in.noteLake(folder)
	return in.IsRecursive && in.isInEntry(folder) && folder != in.FinishedPath && folder != in.ErrorPath && !workName.MatchString(path.Base(folder))
}

// isInEntry reports whether input.entry allows a path.
func (in *inbox) isInEntry(filePath string) bool {
	top, _, _ := strings.Cut(in.nameOf(filePath), "/")
	isMatch, _ := path.Match(in.Entry, top) // a malformed pattern is a plain name
	return in.Entry == "" || top == in.Entry || isMatch && in.hasGlob()
}

func (in *inbox) selects(e storage.Entry) bool {
	if !in.isInEntry(e.Path) || in.firstListed != nil && !in.firstListed[e.Path] {
		return false
	}
	for folder := path.Dir(in.nameOf(e.Path)); folder != "." && folder != "/"; folder = path.Dir(folder) {
		if !in.enters(path.Join(in.Folder, folder)) {
			return false
		}
	}

	base := path.Base(e.Path)
	isWanted := base == in.Entry || !workName.MatchString(base) || in.IsReplica && isSetAside(base) // which is only reported
	return isWanted && in.pattern.MatchString(base) && !strings.HasSuffix(e.Path, "/")
}

// list returns the files in the order of their names.
func (in *inbox) list(ctx context.Context) (files []inboxFile, err error) {
	began := time.Now()
	var ignored []string
	in.unread = nil
	listed := map[string]bool{}
	err = in.store.List(ctx, in.Folder, in.enters, func(e storage.Entry) {
		if top, _, isInFolder := strings.Cut(in.nameOf(e.Path), "/"); isInFolder && in.Copy != "" { // a bucket lists no folders
			in.noteLake(path.Join(in.Folder, top))
		}
		if !in.selects(e) {
			return
		}
		if in.Copy != "" {
			listed[e.Path] = true
			in.noteLake(e.Path)
		}

		name := in.nameOf(e.Path)
		if !utf8.ValidString(name) { // an offset could not have it
			name = (&url.URL{Path: name}).EscapedPath()
		}
		table, _ := in.topOf(name)
		table = cmp.Or(in.Table, table)
		format, _ := in.FormatOf(e.Path)
		switch {
		case isSetAside(path.Base(e.Path)) && name != in.Entry:
			in.unread = append(in.unread, unreadFile{name: name, table: table, cause: causeSetAside})
			return
		case format == "" && (!in.readsNewFormats || !filereader.HasParts(name)):
			ignored = append(ignored, e.Path)
			in.unread = append(in.unread, unreadFile{name: name, table: table, cause: whyIgnored(name), entry: e})
			return
		}
		files = append(files, inboxFile{Entry: e, name: name})
	})
	if err != nil {
		return nil, err
	}
	if in.Copy != "" && in.firstListed == nil {
		in.firstListed = listed
		in.noteLakeAbove()
	}

	slices.SortFunc(files, func(a, b inboxFile) int { return strings.Compare(a.name, b.name) })
	in.refuseLakes(files)
	in.noteSightings(files, began)
	in.reportIgnored(ignored)

	const restFactor = 4 // so that a large folder is not listed all the time
	in.nextList = time.Now().Add(max(in.PollWait, restFactor*time.Since(began)))
	return files, nil
}

// noteSightings finds out which files of a listing that began at a time are settled.
func (in *inbox) noteSightings(files []inboxFile, began time.Time) {
	earlier, now := in.sightings, time.Now()
	in.sightings = map[string]sighting{}
	for i := range files {
		f := &files[i]
		if f.isSettled = f.IsWhole || in.MinimumAge == 0; f.isSettled {
			continue
		}

		s := earlier[f.name]
		if s.version != f.Version {
			s = sighting{version: f.Version, at: now}
		}
		s.isSettled = s.isSettled || began.Sub(s.at) >= in.MinimumAge && !in.hasWriter(f.Path)
		in.sightings[f.name], f.isSettled = s, s.isSettled
	}
}

func (s *settings) hasWriter(filePath string) bool {
	local, isLocal := s.store.(storage.Local)
	return isLocal && local.HasWriter(filePath)
}

func (in *inbox) reportIgnored(paths []string) {
	switch {
	case in.status == nil:
	case len(paths) == 0:
		in.status.Clear(codeIgnored, connectapi.Subject{})
	default:
		in.status.Set(connectapi.Condition{
			Code:  codeIgnored,
			Count: int64(len(paths)),
			Message: fmt.Sprintf("files such as %q are not read, since their names show no format; see %s",
				slices.Min(paths), settingname.Of("input.format")),
		})
	}
}

// assumptions returns the condition for the notes about a "file" or a "table". It is a warning if values depend on a guess.
func assumptions(kind, name string, notes []filereader.Note) connectapi.Condition {
	c := connectapi.Condition{Code: codeAssumed, Subject: connectapi.Subject{Table: name}}
	var texts []string
	for _, n := range notes {
		if texts = append(texts, n.Text); n.IsGuess {
			c.Severity = connectapi.SeverityWarning
		}
	}

	slices.Sort(texts)
	c.Message = fmt.Sprintf("in %s %s, %s", kind, name, strings.Join(slices.Compact(texts), ". Also, "))
	return c
}

// openFile is a file with its reader.
type openFile struct {
	*filereader.Reader
	content storage.File
}

// open opens a file. It fills in the options that follow from the settings and the file.
func (s *settings) open(ctx context.Context, f inboxFile, o filereader.Options) (*openFile, error) {
	content, err := s.store.Open(ctx, f.Entry)
	if err != nil {
		return nil, err
	}

	o.Config, o.Name, o.Size, o.Part = s.formatConfig, f.name, f.Size, f.part
	o.SheetPath, o.NullText = s.keptPath(f, ".csv"), s.NullText
	o.KeepsRowsOfNulls, o.KeepsFooter, o.HasNoTitle = s.KeepsEmptyRows, s.KeepsFooter, !s.FindsTitle
	reader, err := filereader.Open(content, o)
	if err != nil {
		_ = content.Close() // nothing was written
		return nil, err
	}
	return &openFile{reader, content}, nil
}

func (f *openFile) close() {
	f.Close()
	_ = f.content.Close() // nothing was written
}

// explain returns storage.ErrChanged if a file has changed, which can cause any error, and otherwise the error with its name.
func (s *settings) explain(ctx context.Context, f inboxFile, err error) error {
	if connectapi.KindOf(err) != connectapi.Transient {
		if changed := storage.CheckUnchanged(ctx, s.store, f.Entry); changed != nil {
			err = changed
		}
	}
	return fmt.Errorf("reading file %s%s: %w", f.Path, describePart(f.part), err)
}
