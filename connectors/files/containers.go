package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
)

// A container is a zip archive or a workbook. In a pipeline, each of its parts counts as a file.

// listing is a folder as the tables of a pipeline.
type listing struct {
	tables map[sourcedb.TableID][]inboxFile
	unread []unreadFile

	// unopened has the containers whose parts are not known, such as those that are half-written. Each has its problem.
	unopened []inboxFile
}

// unreadFile is a file or a part that is in no table.
type unreadFile struct {
	name  string
	table string // that it would be in; empty if that is not known
	cause string // with the remedy

	entry storage.Entry // of a whole file whose name shows no format
}

// emptyFiles returns the files without bytes of the tables that have no others.
func (l *listing) emptyFiles() (empty []unreadFile) {
	for id, files := range l.tables {
		if !slices.ContainsFunc(files, func(f inboxFile) bool { return f.Size > 0 || !f.isSettled }) {
			empty = append(empty, unreadFile{name: files[0].name, table: id.Name, cause: causeEmpty})
		}
	}
	return empty
}

// contents are the parts of one version of a container.
type contents struct {
	parts []filereader.ListedPart
	err   error
}

// path returns the name of a file, with that of its part.
func (f inboxFile) path() string { return path.Join(f.name, f.part.Member, f.part.Sheet) }

// describePart returns the words that follow the name of a file in a message.
func describePart(p filereader.Part) (text string) {
	if p.Member != "" {
		text += fmt.Sprintf(", member %q", p.Member)
	}
	if p.Sheet != "" {
		text += fmt.Sprintf(", sheet %q", p.Sheet)
	}
	return text
}

func (s *settings) tableID(name string) sourcedb.TableID {
	return sourcedb.TableID{Namespace: cmp.Or(s.Namespace, path.Base(s.location)), Name: name}
}

// topOf returns the first element of a path. If that is a file, it is returned without its extensions.
func (in *inbox) topOf(name string) (top string, isFolder bool) {
	top, _, isFolder = strings.Cut(strings.TrimLeft(name, "/"), "/")
	if isFolder {
		return top, true
	}

	format, stem := in.FormatOf(top)
	if stem == top && (format == "" || filereader.IsWorkbook(top)) {
		stem = strings.TrimSuffix(top, path.Ext(top))
	}
	return stem, false
}

// listTables returns the files by their tables. The namespace of those is the name of the folder.
func (in *inbox) listTables(ctx context.Context) (*listing, error) {
	files, err := in.list(ctx)
	if err != nil {
		return nil, err
	}

	l := &listing{tables: map[sourcedb.TableID][]inboxFile{}, unread: in.unread}
	var containers []inboxFile
	known := in.contents
	in.contents = map[fileVersion]contents{}
	for _, f := range files {
		isContainer := in.readsNewFormats && filereader.HasParts(f.name)
		if isContainer {
			c, isKnown := known[f.version()]
			if !isKnown {
				c.parts, c.err = in.listParts(ctx, f)
			}
			if connectapi.KindOf(c.err) == connectapi.Transient || ctx.Err() != nil {
				return nil, errors.Join(c.err, ctx.Err())
			}
			if f.problem = c.err; c.err == nil || isOfContent(c.err) { // a permission can change without the version
				in.contents[f.version()] = c
			}
			isContainer = c.err != nil || !in.isCompressedFile(f, c.parts)
		}

		if isContainer {
			containers = append(containers, f)
		} else {
			id := in.tableID(cmp.Or(in.Table, in.plainTableOf(f)))
			l.tables[id] = append(l.tables[id], f)
		}
	}

	in.addContainers(l, containers)
	in.addUnreadable(l)
	return l, nil
}

// plainTableOf returns the table of a file that is read as a whole.
func (in *inbox) plainTableOf(f inboxFile) string {
	name, _, isInFolder := strings.Cut(strings.TrimLeft(f.name, "/"), "/")
	if !isInFolder {
		if _, name = in.FormatOf(name); name == in.Entry { // its extension shows no format
			name = cmp.Or(strings.TrimSuffix(name, path.Ext(name)), name)
		}
	}
	return name
}

// isCompressedFile reports whether an archive is like orders.csv.zip, which is read as orders.csv.gz is. It has no parts
// if its one file has the name of a work file, as when it was written as orders.csv.tmp and then renamed.
func (in *inbox) isCompressedFile(f inboxFile, parts []filereader.ListedPart) bool {
	format, _ := in.FormatOf(f.name)
	return format != "" && (len(parts) == 0 || len(parts) == 1 && parts[0].Sheet == "")
}

func (in *inbox) listParts(ctx context.Context, f inboxFile) ([]filereader.ListedPart, error) {
	content, err := in.store.Open(ctx, f.Entry)
	if err != nil {
		return nil, in.explain(ctx, f, err)
	}
	defer content.Close()

	options := filereader.Options{Config: in.formatConfig, Name: f.name, Size: f.Size}
	parts, err := filereader.ListParts(content, options, func(member string) bool {
		return !slices.ContainsFunc(strings.Split(member, "/"), workName.MatchString) || isSetAside(member)
	})
	if err != nil {
		return nil, in.explain(ctx, f, err)
	}
	return in.chooseSheet(f, parts)
}

// chooseSheet leaves out the sheets other than input.sheet. That one is read even if it is hidden.
func (in *inbox) chooseSheet(f inboxFile, parts []filereader.ListedPart) (chosen []filereader.ListedPart, _ error) {
	if in.Sheet == "" {
		return parts, nil
	}

	var others []string
	for _, p := range parts {
		if p.Sheet != "" && !strings.EqualFold(p.Sheet, in.Sheet) {
			others = append(others, p.Sheet)
			continue
		}
		p.IsHidden = false
		chosen = append(chosen, p)
	}

	if len(chosen) == 0 && len(others) > 0 {
		return nil, &filereader.Error{Err: fmt.Errorf("file %s has no sheet %q. Choose one of %q", f.Path, in.Sheet, others)}
	}
	return chosen, nil
}

// addContainers adds the parts of containers to a listing that has all other files.
func (in *inbox) addContainers(l *listing, containers []inboxFile) {
	claims := map[string]int{} // by the entries of the top folder
	for id := range l.tables {
		claims[id.Name]++
	}
	for _, f := range containers {
		if top, isFolder := in.topOf(f.name); isFolder {
			claims[top] = max(claims[top], 1)
		}
	}
	for _, f := range containers {
		if top, isFolder := in.topOf(f.name); !isFolder {
			claims[top]++
		}
	}

	for _, f := range containers {
		top, isFolder := in.topOf(f.name)
		if f.base = top; !isFolder && claims[top] > 1 { // book.xlsx beside book.csv is likely to have the same rows
			f.base += "_" + strings.ToLower(path.Ext(f.name)[1:])
		}

		if f.base = cmp.Or(in.Table, f.base); f.problem != nil {
			l.unopened = append(l.unopened, f)
		} else {
			in.addParts(l, f, in.contents[f.version()].parts)
		}
	}
}

// addParts adds the parts of one container. They are in its table, unless it has several sheets, or lies in the top folder and
// has several files or folders. Then the name of each is appended to that of the table.
func (in *inbox) addParts(l *listing, container inboxFile, listed []filereader.ListedPart) {
	var parts []filereader.Part
	reported := len(l.unread)
	for _, p := range listed {
		if cause := in.whyUnread(p); cause != "" {
			l.unread = append(l.unread, unreadFile{name: path.Join(container.name, p.Member, p.Sheet), table: container.base, cause: cause})
		} else if !p.IsEmpty {
			parts = append(parts, p.Part)
		}
	}
	if len(parts) == 0 && len(l.unread) == reported {
		l.unread = append(l.unread, unreadFile{name: container.name, table: container.base, cause: "it has no data; fill or remove it"})
	}

	folder, sheets, tops := commonFolder(parts), map[string]int{}, map[string]bool{}
	topOf := func(p filereader.Part) string {
		top, isFolder := in.topOf(strings.TrimPrefix(p.Member, folder))
		if _, isInFolder := in.topOf(container.name); isInFolder || isFolder && strings.Contains(top, "=") {
			return ""
		}
		return top
	}
	for _, p := range parts {
		sheets[p.Member]++
		tops[topOf(p)] = true
	}

	for _, p := range parts {
		f, name := container, container.base
		if f.part = p; len(tops) > 1 && topOf(p) != "" && in.Table == "" {
			name += "_" + topOf(p)
		}
		if sheets[p.Member] > 1 && in.Table != "" {
			f.problem = &filereader.Error{Err: fmt.Errorf("file %s has several sheets, but all files go into one table. "+
				"Choose a sheet such as %q with --sheet or the URL's parameter sheet", f.Path, p.Sheet)}
		} else if sheets[p.Member] > 1 {
			name += "_" + p.Sheet
		}
		l.tables[in.tableID(name)] = append(l.tables[in.tableID(name)], f)
	}
}

// whyUnread returns the cause and the remedy for a part that is not read, or "".
func (in *inbox) whyUnread(p filereader.ListedPart) string {
	switch format, _ := in.FormatOf(p.Member); {
	case isSetAside(p.Member):
		return causeSetAside
	case p.Sheet != "" && p.IsHidden && !p.IsEmpty:
		return "the sheet is hidden; unhide it to have it read, or delete it"
	case p.Sheet != "":
		return ""
	case format == "" && filereader.HasParts(p.Member):
		return "it is an archive within an archive; unpack it"
	case format == "":
		return whyIgnored(p.Member)
	case p.IsEmpty:
		return causeEmpty
	}
	return ""
}

// commonFolder returns the first folder of the members with its slash, if all are in the same one.
func commonFolder(parts []filereader.Part) (folder string) {
	for i, p := range parts {
		top, _, isFolder := strings.Cut(p.Member, "/")
		if !isFolder || i > 0 && top+"/" != folder {
			return ""
		}
		folder = top + "/"
	}
	return folder
}
