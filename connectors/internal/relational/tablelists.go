package relational

import (
	"hash/crc32"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// maxListBytes limits the lists that an offset has as text.
const maxListBytes = 2 << 10

// TableLists describes the keys that select tables. An offset has it, so that a task can tell which tables are new.
type TableLists struct {
	Checksum uint32            `json:"lists,omitzero"`
	Texts    map[string]string `json:"list_texts,omitzero"` // of the keys that are set; nil if they are too long
}

// TableLists returns the lists of the configuration.
func (s *Settings) TableLists() TableLists {
	keys := []string{s.namespace + ".include.list", s.namespace + ".exclude.list", "table.include.list", "table.exclude.list"}
	if strings.TrimSpace(s.IndependentTables) != "" { // otherwise the checksum stays that of offsets without this key
		keys = append(keys, independentKey)
	}

	lists := TableLists{Texts: map[string]string{}}
	var values []string
	for _, key := range keys {
		value := strings.TrimSpace(s.Raw[key])
		values = append(values, value)
		if value != "" {
			lists.Texts[key] = value
		}
	}

	all := strings.Join(values, "\n")
	lists.Checksum = crc32.ChecksumIEEE([]byte(all))
	if len(all) > maxListBytes {
		lists.Texts = nil
	}
	return lists
}

// ListedBy returns a function that reports whether a table passes the lists of another configuration.
func (s *Settings) ListedBy(lists TableLists) func(sourcedb.TableID) bool {
	cfg := cdc.Config{RawConfig: connectapi.RawConfig{Raw: lists.Texts}, Prefix: s.Prefix}
	other, _ := NewSettings(cfg, s.namespace) // an earlier task has checked the lists
	namespaces := other.NewFilter(s.namespace+".include.list", s.namespace+".exclude.list")

	return func(id sourcedb.TableID) bool { return namespaces(id.Namespace) && other.CapturesTable(id) }
}
