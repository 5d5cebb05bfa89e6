package journal

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// maxTimeAhead is how far in the future a link's times can be. One record from a wrong clock would otherwise have all
// files read for years.
const maxTimeAhead = time.Hour

// Link leads to a file, and through it to all earlier ones. The zero Link is the end.
type Link struct {
	File string `json:"file"`

	// Latest has the time of the latest record in all these files, by topic and partition.
	Latest map[string]map[int32]int64 `json:"latest"`
}

// Source is the records of a topic partition in one commit. Like all times here, theirs are in milliseconds.
type Source struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Earliest  int64  `json:"earliest"`
	Latest    int64  `json:"latest"`
}

// Commit describes the changes in a file.
type Commit struct {
	Key     []int    `json:"key"` // the ids of the key's columns
	Sources []Source `json:"sources"`
}

// Change is the last change to a key in a commit.
type Change struct {
	Key       []byte
	From      connectapi.TopicPartition
	Time      int64
	IsPartial bool // the source had left out a value
}

// header is the first line of a file.
type header struct {
	Commit
	Previous Link `json:"previous,omitzero"`
}

// Write writes the file of a commit, and returns the link to it. Each change must be from one of the commit's sources.
func Write(t *tables.Table, previous Link, commit Commit, changes iter.Seq[Change]) (Link, error) {
	indexes := map[connectapi.TopicPartition]int{}
	for i, s := range commit.Sources {
		indexes[connectapi.TopicPartition{Topic: s.Topic, Partition: s.Partition}] = i
	}

	file, err := t.WriteOwnFile(".journal", func(out io.Writer) error {
		if err := json.NewEncoder(out).Encode(header{commit, previous}); err != nil {
			return err
		}

		var encoded []byte
		for change := range changes {
			i := indexes[change.From]
			tag := uint64(i) << 1
			if change.IsPartial {
				tag |= 1
			}

			encoded = binary.AppendUvarint(encoded[:0], tag)
			encoded = binary.AppendUvarint(encoded, uint64(change.Time-commit.Sources[i].Earliest))
			encoded = binary.AppendUvarint(encoded, uint64(len(change.Key)))
			encoded = append(encoded, change.Key...)
			if _, err := out.Write(encoded); err != nil {
				return err
			}
		}
		return nil
	})
	return Link{File: file, Latest: previous.latestWith(commit.Sources)}, err
}

// latestWith returns the times of a link, brought up to date with sources.
func (l Link) latestWith(sources []Source) map[string]map[int32]int64 {
	latest := map[string]map[int32]int64{}
	for topic, times := range l.Latest {
		latest[topic] = maps.Clone(times)
	}

	limit := time.Now().Add(maxTimeAhead).UnixMilli()
	for _, s := range sources {
		if latest[s.Topic] == nil {
			latest[s.Topic] = map[int32]int64{}
		}
		latest[s.Topic][s.Partition] = max(latest[s.Topic][s.Partition], min(s.Latest, limit))
	}
	return latest
}

// mayBeOvertakenBy reports whether a commit has a record that is not later than s, and from another partition or topic.
func (c Commit) mayBeOvertakenBy(s Source) bool {
	return slices.ContainsFunc(c.Sources, func(own Source) bool {
		return (own.Topic != s.Topic || own.Partition != s.Partition) && own.Earliest <= s.Latest
	})
}

// mayOvertake reports whether the files behind a link may have changes that have overtaken those of a commit.
func (l Link) mayOvertake(c Commit) bool {
	for topic, partitions := range l.Latest {
		for partition, latest := range partitions {
			if c.mayBeOvertakenBy(Source{Topic: topic, Partition: partition, Latest: latest}) {
				return true
			}
		}
	}
	return false
}

// ErrRemoved is returned by [Read] if a file that it needs is gone.
var ErrRemoved = errors.New("a file of the journal was removed")

// Read calls visit for all changes that may have overtaken those of the next commit, and for some others. It begins with
// the file of head, and ends before that of end. The key of a change is valid only during the call.
func Read(t *tables.Table, head, end Link, next Commit, visit func(Change)) error {
	for link := head; link.File != end.File && link.mayOvertake(next); {
		previous, err := readFile(t, link.File, next, visit)
		if errors.Is(err, fs.ErrNotExist) {
			return ErrRemoved
		} else if err != nil {
			return fmt.Errorf("reading %s: %w", link.File, err)
		}
		link = previous
	}
	return nil
}

func readFile(t *tables.Table, path string, next Commit, visit func(Change)) (previous Link, err error) {
	file, err := t.OpenOwnFile(path)
	if err != nil {
		return Link{}, err
	}
	defer func() { _ = file.Close() }()

	in := bufio.NewReaderSize(file, 64<<10)
	line, err := in.ReadBytes('\n')
	if err != nil {
		return Link{}, err
	}
	var h header
	if err := json.Unmarshal(line, &h); err != nil {
		return Link{}, err
	}

	if !slices.Equal(h.Key, next.Key) || !slices.ContainsFunc(h.Sources, next.mayBeOvertakenBy) {
		return h.Previous, nil
	}
	changes, err := io.ReadAll(in)
	if err != nil {
		return Link{}, err
	}
	return h.Previous, decode(changes, h.Sources, visit)
}

var errDamaged = errors.New("the file is damaged; remove it to go on")

func decode(changes []byte, sources []Source, visit func(Change)) error {
	for len(changes) > 0 {
		var numbers [3]uint64
		for i := range numbers {
			var size int
			if numbers[i], size = binary.Uvarint(changes); size <= 0 {
				return errDamaged
			}
			changes = changes[size:]
		}

		tag, delay, length := numbers[0], numbers[1], numbers[2]
		if tag>>1 >= uint64(len(sources)) || length > uint64(len(changes)) {
			return errDamaged
		}

		s := sources[tag>>1]
		visit(Change{
			Key:       changes[:length],
			From:      connectapi.TopicPartition{Topic: s.Topic, Partition: s.Partition},
			Time:      s.Earliest + int64(delay),
			IsPartial: tag&1 != 0,
		})
		changes = changes[length:]
	}
	return nil
}
