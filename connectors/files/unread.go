package files

import (
	"fmt"
	"path"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/settingname"
)

// These say why a file is not read, and what to do about it.
const (
	causeEmpty    = "it has no bytes; fill or remove it"
	causeSetAside = "its name begins with _, as those of work files do; rename it to have it read"
)

func causeNewFormat() string {
	return "it can be read now, but the pipeline began with a release that could not read it; " +
		"set " + settingname.Assignment("input.new.formats") + "true to have it read"
}

// whyIgnored returns the cause and the remedy for a file whose name shows no format.
func whyIgnored(name string) string {
	orLeaveOut := ", or leave it out with " + settingname.Of("input.file.pattern")
	switch {
	case isOtherWorkbook(name):
		return "this kind of workbook is not supported; save it as .xlsx or as CSV" + orLeaveOut
	case hasExtension(name, ".tar", ".tgz", ".7z", ".rar", ".xz"):
		return "this kind of archive is not supported; unpack it, use zip or gzip" + orLeaveOut
	case filereader.HasParts(name):
		return causeNewFormat()
	}
	return "its name shows no format; give it an extension such as .csv, set " + settingname.Of("input.format") + orLeaveOut
}

func isOtherWorkbook(name string) bool {
	return hasExtension(name, ".xls", ".xlsb", ".ods", ".numbers")
}

func hasExtension(name string, extensions ...string) bool {
	return slices.Contains(extensions, strings.ToLower(path.Ext(name)))
}

// addUnreadable pauses the tables that would lack the rows of a file in an unknown format. Such a file lies among the other files
// of a table, or is a workbook whose table has no other file. Any other, such as a README beside the tables, only gets a warning.
func (in *inbox) addUnreadable(l *listing) {
	for _, f := range l.unread {
		if f.entry.Size == 0 || filereader.HasParts(f.name) {
			continue
		}

		id := in.tableID(f.table)
		isAmongOthers := in.Table != "" || strings.Contains(f.name, "/")
		if hasOthers := len(l.tables[id]) > 0; hasOthers && isAmongOthers || !hasOthers && isOtherWorkbook(f.name) {
			problem := &filereader.Error{Err: fmt.Errorf("table %s would lack the rows of file %q: %s", id, f.name, f.cause)}
			l.tables[id] = append(l.tables[id], inboxFile{Entry: f.entry, name: f.name, isSettled: true, problem: problem})
		}
	}
}

// isSetAside reports whether a file looks like data, and is taken for a work file only because of its first character.
func isSetAside(name string) bool {
	rest, hasUnderscore := strings.CutPrefix(path.Base(name), "_")
	format, _ := new(filereader.Config).FormatOf(rest)
	isInWorkFolder := slices.ContainsFunc(strings.Split(path.Dir("/"+name), "/"), workName.MatchString)
	return hasUnderscore && !isInWorkFolder && !workName.MatchString(rest) && (format != "" || filereader.HasParts(rest))
}

// reportUnread keeps a condition for each file that the rules match and that is not read.
func (t *tables) reportUnread(files []unreadFile) {
	const maxNamed = connectapi.MaxConditions / 2 // the others need room too
	files = slices.DeleteFunc(files, func(f unreadFile) bool { return f.table != "" && !t.cdc.Captures(t.tableID(f.table)) })
	slices.SortFunc(files, func(a, b unreadFile) int { return strings.Compare(a.name, b.name) })

	reported := map[string]bool{}
	for i, f := range files[:min(len(files), maxNamed)] {
		c := connectapi.Condition{
			Code:     streamformat.CodeNotReplicated,
			Subject:  connectapi.Subject{Table: f.name},
			Severity: connectapi.SeverityWarning,
			Message:  fmt.Sprintf("file %q is not read: %s", f.name, f.cause),
		}
		if more := len(files) - maxNamed; i == maxNamed-1 && more > 0 {
			c.Message += fmt.Sprintf(". %d more files are not read, up to %q", more, files[len(files)-1].name)
		}
		t.status.Set(c)
		reported[f.name] = true
	}

	for name := range t.reported {
		if !reported[name] {
			t.status.Clear(streamformat.CodeNotReplicated, connectapi.Subject{Table: name})
		}
	}
	t.reported = reported
}
