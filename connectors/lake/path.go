package lake

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api"
)

// maxSegment bounds a folder's name: file systems allow 255 bytes, object stores 1024 for a whole key.
const maxSegment = 240

const hexDigits = "0123456789ABCDEF"

// appendEscaped percent-encodes all bytes but letters, digits and - _ . ~, so that the result is one part of a path on
// any store (I4) and is decoded by readers of Hive partitions.
func appendEscaped(dst []byte, s string) []byte {
	for i := range len(s) {
		c := s[i]
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '.' || c == '~' {
			dst = append(dst, c)
			continue
		}
		dst = append(dst, '%', hexDigits[c>>4], hexDigits[c&15])
	}
	return dst
}

// folderName is a topic's folder: never hidden, never a step up.
func folderName(topic string) string {
	name := string(appendEscaped(nil, topic))
	if strings.HasPrefix(name, ".") {
		return "%2E" + name[1:]
	}
	if name == "" {
		return "%"
	}
	return name
}

// checkSegments refuses folder names that a store would.
func checkSegments(dir string) error {
	for part := range strings.SplitSeq(dir, "/") {
		if len(part) > maxSegment {
			return connectapi.DataError(fmt.Errorf("the folder %.60s… would have a name of %d bytes, more than %d", part, len(part), maxSegment))
		}
	}
	return nil
}

// fileName is the name of a file: {topic}+{partition}+{first offset}.parquet.
type fileName struct {
	tp      connectapi.TopicPartition
	first   int64
	toLast  bool // add -{last offset}, because another writer has the name without it
	last    int64
	history string // not empty: added as +{history}, because a file of another history of the topic has the name without it
	pad     int
}

func (n fileName) String() string { return n.withoutExtension() + ".parquet" }

func (n fileName) withoutExtension() string {
	b := append([]byte(folderName(n.tp.Topic)), '+')
	b = strconv.AppendInt(b, int64(n.tp.Partition), 10)
	b = fmt.Appendf(b, "+%0*d", n.pad, n.first)
	if n.toLast {
		b = fmt.Appendf(b, "-%0*d", n.pad, n.last)
	}
	if n.history != "" {
		b = appendEscaped(append(b, '+'), n.history)
	}
	return string(b)
}

// tempPrefix is what names of unfinished local files of a topic partition begin with.
func tempPrefix(tp connectapi.TopicPartition) string {
	return folderName(tp.Topic) + "+" + strconv.Itoa(int(tp.Partition)) + "+"
}
