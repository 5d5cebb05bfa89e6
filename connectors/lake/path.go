package lake

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
)

// maxFolderBytes bounds the name of a folder. File systems allow 255 bytes, and object stores 1024 for a whole key.
const maxFolderBytes = 240

// namer makes the paths of files.
type namer struct {
	template *template // if it is not nil, the other fields are not used

	prefix          string
	folderDelimiter string
	keepsSlashes    bool // those in the folders of the partitioner, since the user has written them
	fileDelimiter   string
	offsetDigits    int
}

func newNamer(c *Config) (*namer, error) {
	if c.isAiven() {
		t, err := parseTemplate(c.template())
		if err != nil {
			return nil, connectapi.ConfigError("file.name.template", err)
		}
		return &namer{template: t}, nil
	}

	n := &namer{
		folderDelimiter: c.FolderDelimiter,
		keepsSlashes:    class(c.Partitioner, "Partitioner") == "timebased",
		fileDelimiter:   c.FileDelimiter,
		offsetDigits:    c.OffsetDigits,
	}
	if c.FolderDelimiter == "/" {
		return n, checkNamePart("file.delim", c.FileDelimiter)
	}

	if c.topicsDir() != "" {
		n.prefix = c.topicsDir() + c.FolderDelimiter
	}
	return n, errors.Join(checkNamePart("file.delim", c.FileDelimiter), checkNamePart("directory.delim", c.FolderDelimiter))
}

// name returns the name of the file of a slot that begins at an offset.
func (n *namer) name(tp connectapi.TopicPartition, key slotKey, first int64) fileName {
	if n.template != nil {
		name := n.template.name(tp, key)
		name.first = first
		return name
	}

	folder := key.folder
	if !n.keepsSlashes {
		folder = strings.ReplaceAll(folder, "/", n.folderDelimiter)
	}
	folders := n.prefix + folderName(key.topic) + n.folderDelimiter + folder + n.folderDelimiter
	origin := folderName(tp.Topic) + n.fileDelimiter + strconv.Itoa(int(tp.Partition)) + n.fileDelimiter
	return fileName{beforeOffset: folders + origin, first: first, offsetDigits: n.offsetDigits}
}

// fileName is the path of a file below the location, without its extension.
type fileName struct {
	beforeOffset string
	first        int64
	offsetDigits int
	afterOffset  string

	// These follow the offset, but only if the name without them is taken.
	uniqueTag string // if another writer has taken it
	history   string // if a file of another history of the topic has taken it
}

func (n fileName) String() string {
	name := fmt.Appendf(nil, "%s%0*d%s", n.beforeOffset, n.offsetDigits, n.first, n.uniqueTag)
	if n.history != "" {
		name = store.AppendEscaped(append(name, '+'), n.history)
	}
	return string(name) + n.afterOffset
}

// folderName returns the name of a topic's folder. It is never empty, hidden or "..".
func folderName(topic string) string {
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

// checkPath returns an error if a path from the configuration is hidden or could leave the location (I4).
func checkPath(path string) error {
	for name := range strings.SplitSeq(path, "/") {
		if name == "" || strings.HasPrefix(name, ".") || strings.ContainsAny(name, "\\\x00") {
			return fmt.Errorf("it makes a folder called %q", name)
		}
	}
	return nil
}

// checkNamePart returns an error if the value of a key can't be a part of a file's name.
func checkNamePart(key, value string) error {
	if value == "" || strings.ContainsAny(value, "/\\\x00") {
		return connectapi.ConfigErrorf(key, "%q can't be a part of a name: it must not be empty or have a slash", value)
	}
	return nil
}

// tempPrefix returns how the names of a topic partition's unfinished local files begin.
func tempPrefix(tp connectapi.TopicPartition) string {
	return folderName(tp.Topic) + "+" + strconv.Itoa(int(tp.Partition)) + "+"
}
