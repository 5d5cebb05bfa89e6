package files

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/files/internal/storage"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// A copy describes its tables for its plan, and again for its task, in another process. So the profiles of large files and the
// texts of large sheets are kept in its temporary data directory. If that fails, a file is only read once more.

// keptPath returns where something about a file is kept, or "" if it is not.
func (s *settings) keptPath(f inboxFile, extension string) string {
	folder := cmp.Or(s.guess.Folder, os.Getenv(pollspec.FolderVariable))
	if s.Copy == "" || folder == "" || f.Size < minProfiledBytes || os.MkdirAll(folder, 0o700) != nil {
		return ""
	}

	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %v", s.location, f.version(), s.ValueSchema, s.formatConfig))
	return filepath.Join(folder, fmt.Sprintf("%.16x%s", digest, extension))
}

// profilePath returns where the profile of a table's file is kept. A profile counts rows, and between two plans a copy may
// learn that the empty lines of a file with one column are none.
func (s *settings) profilePath(id sourcedb.TableID, f inboxFile) string {
	if s.keepsEmptyRows(id) {
		return s.keptPath(f, ".all.json")
	}
	return s.keptPath(f, ".json")
}

// keptProfile returns nil unless the profile of a file was kept. The guess of an earlier attempt does not count.
func (s *settings) keptProfile(id sourcedb.TableID, f inboxFile) (p *filereader.Profile) {
	if text, err := os.ReadFile(s.profilePath(id, f)); err != nil || json.Unmarshal(text, &p) != nil || p.IsGuess() && !f.mayGuess {
		return nil
	}
	return p
}

func (s *settings) keepProfile(id sourcedb.TableID, f inboxFile, p *filereader.Profile) {
	if name := s.profilePath(id, f); name != "" && p != nil {
		text, _ := json.Marshal(p) // texts and numbers always can be
		_ = os.WriteFile(name, text, 0o600)
	}
}

func (s *settings) readCopySettings() error {
	if err := json.Unmarshal([]byte(cmp.Or(s.CopyColumns, "{}")), &s.declared); err != nil {
		return connectapi.ConfigError(copies.DeclaredKey, err)
	}
	if err := json.Unmarshal([]byte(cmp.Or(s.CopyGuess, "{}")), &s.guess); err != nil {
		return connectapi.ConfigError(copies.GuessKey, err)
	}
	return nil
}

// declaredFor returns what is known of the existing table that the files of a table go into.
func (s *settings) declaredFor(id sourcedb.TableID) *filereader.Declared {
	return &filereader.Declared{Kinds: s.declared.Tables[id.String()], IsPending: s.declared.IsPending}
}

// keepsEmptyRows reports whether an empty line in a file with one column is a row. A pipeline has to keep the rows that its
// targets have. And a key or the constraints of an existing table may refuse the null, or replace it with a new id.
func (s *settings) keepsEmptyRows(id sourcedb.TableID) bool {
	if s.Copy == "" || s.declared.AddsRows || slices.Contains(s.declared.NotNull, id.String()) {
		return false
	}

	type rule struct{ Key []string }
	var rules []rule
	_ = json.Unmarshal([]byte(s.Rules), &rules) // package cdc reports wrong rules
	return !slices.ContainsFunc(rules, func(r rule) bool { return len(r.Key) > 0 })
}

// checkSameColumns returns an error if one of a table's files lacks a column. In an existing table, its rows would get
// null instead of their present values or the default.
func (t *table) checkSameColumns(schemas []*connectapi.Schema) error {
	for i, s := range schemas {
		for _, field := range t.inFiles.Fields() {
			if len(s.Fields()) > 0 && s.FieldIndex(field.Name) < 0 {
				return fmt.Errorf("file %s lacks the column %.100q that other files have, so its rows would get null. "+
					"Copy the files one at a time", t.files[i].path(), field.Name)
			}
		}
	}
	return nil
}

func (in *inbox) hasGlob() bool { return strings.ContainsAny(in.Entry, "*?") }

// noteLake notes whether a listed file or folder is the metadata of a lake's table whose files a copy would read.
func (in *inbox) noteLake(name string) {
	if in.Copy != "" && (in.hasGlob() || in.isInEntry(name)) {
		in.noteMetadata(name)
	}
}

// noteLakeAbove notes whether a local folder has the data or a partition of a lake's table.
func (in *inbox) noteLakeAbove() {
	if _, isLocal := in.store.(storage.Local); !isLocal || in.Entry != "" && !in.hasGlob() {
		return
	}

	for folder := path.Clean(in.Folder); path.Base(folder) == "data" || strings.Contains(path.Base(folder), "="); {
		folder = path.Dir(folder)
		for _, parent := range []string{folder, path.Join(folder, "metadata")} {
			entries, _ := os.ReadDir(parent) // a copy needs no access to it
			for _, e := range entries {
				in.noteMetadata(path.Join(parent, e.Name()))
			}
		}
	}
}

// noteMetadata notes the table of a lake if a path is its metadata.
func (in *inbox) noteMetadata(name string) {
	var advice string
	folder := path.Dir(name)
	switch base := path.Base(name); {
	case base == "_delta_log":
		advice = "Delta Lake. Export it with a reader such as DuckDB's delta_scan"
	case base == ".hoodie":
		advice = "Hudi. Export it with a reader such as Spark or Trino"
	case path.Base(folder) == "metadata" && strings.Contains(base, ".metadata.json"):
		folder, advice = path.Dir(folder), "Iceberg. Export it with a reader such as DuckDB's iceberg_scan"
	default:
		return
	}

	if in.lakes == nil {
		in.lakes = map[string]string{}
	}
	in.lakes[folder] = advice
}

// refuseLakes gives a problem to each file within the table of a lake.
func (in *inbox) refuseLakes(files []inboxFile) {
	for folder, advice := range in.lakes {
		for i, f := range files {
			if folder == "." || strings.HasPrefix(f.Path, folder+"/") {
				files[i].problem = &filereader.Error{Err: fmt.Errorf("the files in %s may have removed rows, "+
					"since they are a table of %s", folder, advice)}
			}
		}
	}
}
