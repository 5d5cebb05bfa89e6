package paths

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// maxFolderBytes bounds the name of a folder. File systems allow 255 bytes, and object stores 1024 for a whole key.
const maxFolderBytes = 240

// Namer makes the paths of files.
type Namer struct {
	template *template // if it is not nil, the other fields are not used

	prefix          string
	folderDelimiter string
	keepsSlashes    bool // those in the folders of the partitioner, since the user has written them
	fileDelimiter   string
	offsetDigits    int
}

// NewNamer returns the namer of a configuration.
func NewNamer(c *config.Settings) (*Namer, error) {
	if c.IsAiven() {
		t, err := parseTemplate(c.Template())
		if err != nil {
			return nil, connectapi.ConfigError("file.name.template", err)
		}
		return &Namer{template: t}, nil
	}

	n := &Namer{
		folderDelimiter: c.FolderDelimiter,
		keepsSlashes:    config.Class(c.Partitioner, "Partitioner") == "timebased",
		fileDelimiter:   c.FileDelimiter,
		offsetDigits:    c.OffsetDigits,
	}
	if c.FolderDelimiter == "/" {
		return n, config.CheckNamePart("file.delim", c.FileDelimiter)
	}

	if c.TopicsFolder() != "" {
		n.prefix = c.TopicsFolder() + c.FolderDelimiter
	}
	return n, errors.Join(config.CheckNamePart("file.delim", c.FileDelimiter),
		config.CheckNamePart("directory.delim", c.FolderDelimiter))
}

// Name returns the name of the file that begins at an offset of a partition. topic is that after the transforms, and folder
// is from the [Partitioner].
func (n *Namer) Name(tp connectapi.TopicPartition, topic, folder string, first int64) Name {
	if n.template != nil {
		name := n.template.name(tp, topic, folder)
		name.First = first
		return name
	}

	if !n.keepsSlashes {
		folder = strings.ReplaceAll(folder, "/", n.folderDelimiter)
	}
	folders := n.prefix + FolderName(topic) + n.folderDelimiter + folder + n.folderDelimiter
	origin := FolderName(tp.Topic) + n.fileDelimiter + strconv.Itoa(int(tp.Partition)) + n.fileDelimiter
	return Name{BeforeOffset: folders + origin, First: first, OffsetDigits: n.offsetDigits}
}

// Name is the path of a file below the location, without its extension.
type Name struct {
	BeforeOffset string
	First        int64
	OffsetDigits int
	afterOffset  string

	// These follow the offset, but only if the name without them is taken.
	UniqueTag string // if another writer has taken it
	History   string // if a file of another history of the topic has taken it
}

// At returns the name of the file of the same series that begins at another offset.
func (n Name) At(first int64) Name {
	n.First, n.UniqueTag, n.History = first, "", ""
	return n
}

// String returns the path.
func (n Name) String() string {
	name := fmt.Appendf(nil, "%s%0*d%s", n.BeforeOffset, n.OffsetDigits, n.First, n.UniqueTag)
	if n.History != "" {
		name = store.AppendEscaped(append(name, '+'), n.History)
	}
	return string(name) + n.afterOffset
}

// FolderName returns the name of a topic's folder. It is never empty, hidden or "..".
func FolderName(topic string) string {
	name := string(store.AppendEscaped(nil, topic))
	if strings.HasPrefix(name, ".") {
		return "%2E" + name[1:]
	}
	if name == "" {
		return "%"
	}
	return name
}

// checkFolderLengths returns an error of the record if a store would refuse one of the folders in a path.
func checkFolderLengths(path string) error {
	for name := range strings.SplitSeq(path, "/") {
		if len(name) > maxFolderBytes {
			return connectapi.DataError(fmt.Errorf("the folder %.60s… would have a name of %d bytes, more than %d",
				name, len(name), maxFolderBytes))
		}
	}
	return nil
}

// checkPath returns an error if a path from the configuration is hidden or could leave the location.
func checkPath(path string) error {
	for name := range strings.SplitSeq(path, "/") {
		if name == "" || strings.HasPrefix(name, ".") || strings.ContainsAny(name, "\\\x00") {
			return fmt.Errorf("it makes a folder called %q", name)
		}
	}
	return nil
}

// TempPrefix returns how the names of a topic partition's unfinished local files begin.
func TempPrefix(tp connectapi.TopicPartition) string {
	return FolderName(tp.Topic) + "+" + strconv.Itoa(int(tp.Partition)) + "+"
}
