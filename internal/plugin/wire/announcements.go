package wire

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

const (
	// MaxAnnounced is about how many bytes of memory the schemas and routes of one stream may take. That is
	// enough for some 20,000 tables with 50 columns each.
	MaxAnnounced = 128 << 20

	maxTopicName    = 249       // Kafka's limit
	maxDefaultBytes = 256 << 10 // of a schema's default value

	// maxEmptyStructs is how many structs without fields a schema may have. They take no bytes in a row, but
	// time when somebody walks over it.
	maxEmptyStructs = 1000

	// maxCollisions is how many different schemas with the same fingerprint are compared with a new one. More
	// than one only exist on purpose.
	maxCollisions = 8
)

// Announcements adds the schemas and routes that a plugin announces to a directory, and limits the memory they take.
//
// Equal parts of schemas are stored once, since they are common: the tables of a database resemble each other, and a
// change event contains the schema of its row twice.
type Announcements struct {
	directory *connectapi.Directory
	memory    int // bytes taken so far, about
	maxMemory int
	highestID uint32                          // the directory has places for all ids up to this one
	schemas   map[uint64][]*connectapi.Schema // stored schemas and parts of schemas, by fingerprint
}

// NewAnnouncements returns an Announcements that fills a directory with up to maxMemory bytes.
func NewAnnouncements(directory *connectapi.Directory, maxMemory int) *Announcements {
	return &Announcements{
		directory: directory,
		maxMemory: maxMemory,
		schemas:   map[uint64][]*connectapi.Schema{},
	}
}

// MemorySize returns about how many bytes the announcements take.
func (a *Announcements) MemorySize() int { return a.memory }

// AddSchema adds an announced schema.
func (a *Announcements) AddSchema(m *connectpb.Schema) error {
	if s, isKnown := a.directory.Schema(m.GetId()); isKnown && s != nil {
		return fmt.Errorf("schema %d was announced twice", m.GetId())
	}

	emptyStructs := 0
	decoder := schemaDecoder{
		maxDefaultBytes: maxDefaultBytes,
		intern: func(part *connectapi.Schema) (*connectapi.Schema, error) {
			if part.Type() == connectapi.TypeStruct && len(part.Fields()) == 0 {
				emptyStructs++
			}
			if emptyStructs > maxEmptyStructs {
				return nil, fmt.Errorf("it has more than %d structs without fields", maxEmptyStructs)
			}
			return a.intern(part)
		},
	}
	s, err := decoder.decode(m, 0)
	if err == nil {
		err = a.reserveID(m.Id)
	}
	if err != nil {
		return fmt.Errorf("schema %d: %w", m.GetId(), err)
	}
	return a.directory.AddSchema(m.Id, s)
}

// intern returns the stored schema that equals s. If there is none, s is stored and returned.
func (a *Announcements) intern(s *connectapi.Schema) (*connectapi.Schema, error) {
	sameFingerprint := a.schemas[s.Fingerprint()]
	for _, stored := range sameFingerprint {
		if stored.Equal(s) {
			return stored, nil
		}
	}
	if len(sameFingerprint) < maxCollisions {
		a.schemas[s.Fingerprint()] = append(sameFingerprint, s)
	}
	return s, a.reserve(schemaMemory(s))
}

// AddRoute adds an announced route.
func (a *Announcements) AddRoute(m *connectpb.Route) error {
	if len(m.Topic) > maxTopicName {
		return fmt.Errorf("route %d has a topic name of %d bytes, where Kafka allows %d: %.40s…",
			m.Id, len(m.Topic), maxTopicName, m.Topic)
	}
	if a.directory.Route(m.Id) != nil {
		return fmt.Errorf("route %d (topic %s) was announced twice", m.Id, m.Topic)
	}

	err := a.reserve(routeMemory(m))
	if err == nil {
		err = a.reserveID(m.Id)
	}
	if err != nil {
		return fmt.Errorf("route %d (topic %s): %w", m.Id, m.Topic, err)
	}

	r, err := decodeRoute(a.directory, m)
	if err != nil {
		return err
	}
	return a.directory.AddRoute(m.Id, r)
}

// reserve counts memory that is about to be taken. It returns an error if that exceeds the limit.
func (a *Announcements) reserve(bytes int) error {
	if a.memory += bytes; a.memory > a.maxMemory {
		return fmt.Errorf("the schemas and routes announced by this task take more than %d MiB", a.maxMemory>>20)
	}
	return nil
}

// reserveID counts the memory of the directory's tables, which have a place for every id up to the highest
// one. A plugin should count ids up one by one, but may leave gaps.
func (a *Announcements) reserveID(id uint32) error {
	if id <= a.highestID {
		return nil
	}
	newPlaces := int(id - a.highestID)
	a.highestID = id
	return a.reserve(2 * 8 * newPlaces) // a pointer in each of the two tables
}

// schemaMemory returns about how many bytes a schema takes, without the schemas within it.
func schemaMemory(s *connectapi.Schema) int {
	memory := 300 + len(s.Name()) + len(s.Doc()) + len(s.EncodedDefault())
	for _, p := range s.Parameters() {
		memory += 32 + len(p.Key) + len(p.Value)
	}
	for _, f := range s.Fields() {
		memory += 80 + len(f.Name) // including its entry in the index of names
	}
	return memory
}

func routeMemory(m *connectpb.Route) int {
	memory := 200 + len(m.Topic) + len(m.ReadFrom)
	for key, value := range m.TopicConfig {
		memory += 100 + len(key) + len(value)
	}
	return memory
}
