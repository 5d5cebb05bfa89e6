package files

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/filereader"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// A copy describes its tables for its plan, and again for its task, in another process. So the profiles of large files and the
// texts of large sheets are kept in its temporary data directory. If that fails, a file is only read once more.

// keptPath returns where something about a file is kept, or "" if it is not.
func (s *settings) keptPath(f inboxFile, extension string) string {
	folder := os.Getenv(pollspec.FolderVariable)
	if s.Copy == "" || folder == "" || f.Size < minProfiledBytes || os.MkdirAll(folder, 0o700) != nil {
		return ""
	}

	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %v", s.location, f.version(), s.ValueSchema, s.formatConfig))
	return filepath.Join(folder, fmt.Sprintf("%.16x%s", digest, extension))
}

// keptProfile returns nil unless the profile of a file was kept.
func (s *settings) keptProfile(f inboxFile) (p *filereader.Profile) {
	if text, err := os.ReadFile(s.keptPath(f, ".json")); err != nil || json.Unmarshal(text, &p) != nil {
		return nil
	}
	return p
}

func (s *settings) keepProfile(f inboxFile, p *filereader.Profile) {
	if name := s.keptPath(f, ".json"); name != "" && p != nil {
		text, _ := json.Marshal(p) // texts and numbers always can be
		_ = os.WriteFile(name, text, 0o600)
	}
}

func (s *settings) readDeclared() error {
	if err := json.Unmarshal([]byte(cmp.Or(s.CopyColumns, "{}")), &s.declared); err != nil {
		return connectapi.ConfigError(pollspec.DeclaredKey, err)
	}
	return nil
}

// declaredFor returns what is known of the existing table that the files of a table go into.
func (s *settings) declaredFor(id cdc.TableID) *filereader.Declared {
	return &filereader.Declared{Kinds: s.declared.Tables[id.String()], IsPending: s.declared.IsPending}
}

// noteLake notes whether a file or a folder is the metadata of a lake's table.
func (in *inbox) noteLake(name string) {
	folder, advice := path.Dir(name), ""
	switch base := path.Base(name); {
	case in.Copy == "" || !in.isInEntry(name):
		return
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
