package convert

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/schemas"
)

// schemaID is how data refers to its schema: by its number, or by its GUID.
type schemaID struct {
	number int

	hasGUID bool
	guid    [16]byte
}

// schemaUse is a schema id in the keys or the values of a topic. Each context of a registry counts ids of its own, and
// the registry finds the right one by the topic's subject.
type schemaUse struct {
	schemaID
	topic string
	kind  Kind
}

// fetch returns the schema.
func (u schemaUse) fetch(ctx context.Context, registry schemas.Registry) (schemas.Schema, error) {
	if u.hasGUID {
		return registry.ByGUID(ctx, u.String())
	}

	subject, _ := topicName(u.topic, u.kind, nil)
	schema, err := registry.ByID(ctx, u.number, subject)
	if schemas.CodeOf(err) == schemas.SchemaNotFound || isNotFound(err) { // the writer may name subjects in another way
		return registry.ByID(ctx, u.number, "")
	}
	return schema, err
}

func (id schemaID) String() string {
	if !id.hasGUID {
		return fmt.Sprint(id.number)
	}
	return uuid.UUID(id.guid).String()
}

// idHeaders are the headers that can have the ids of schemas, instead of the data itself.
type idHeaders struct {
	name      string
	isWritten bool
}

// OwnsHeader reports whether a header has the id of a schema for a converter. It means nothing to anybody else.
func OwnsHeader(c Converter, name string) bool {
	registered, ok := c.(*registeredConverter)
	return ok && registered.headers.name == name
}

func newIDHeaders(kind Kind, cfg map[string]any) (idHeaders, error) {
	headers := idHeaders{name: idHeaderName(kind)}
	key := string(kind) + ".schema.id.serializer"
	class, _ := cfg[key].(string)
	switch class[strings.LastIndexByte(class, '.')+1:] {
	case "", "PrefixSchemaIdSerializer":
	case "HeaderSchemaIdSerializer":
		headers.isWritten = true
	default:
		return headers, connectapi.ConfigError(key, fmt.Errorf("%s is not known; known are "+
			"PrefixSchemaIdSerializer and HeaderSchemaIdSerializer", class))
	}
	return headers, nil
}

// header returns the header for a schema: a one, the 16 bytes of the GUID, and what follows the id. A registry without GUIDs
// gets a zero and the id.
func (h idHeaders) header(version schemas.Version, suffix []byte) kgo.RecordHeader {
	guid, err := hex.DecodeString(strings.ReplaceAll(version.GUID, "-", ""))
	value := append([]byte{1}, guid...)
	if err != nil || len(guid) != 16 {
		value = binary.BigEndian.AppendUint32([]byte{0}, uint32(version.ID))
	}
	return kgo.RecordHeader{Key: h.name, Value: append(value, suffix...)}
}

var errNoSchemaID = errors.New("it does not begin with the magic byte and the id of a schema. " +
	"It may come from another converter, such as StringConverter, or JsonConverter: with schemas.enable=true for JSON that " +
	"begins with {\"schema\":, and with schemas.enable=false for plain JSON")

// find returns the id of the schema, and the data without it.
func (h idHeaders) find(record *kgo.Record, data []byte) (id schemaID, payload []byte, err error) {
	for _, header := range record.Headers {
		if header.Key != h.name {
			continue
		}
		id, suffix, err := parseSchemaID(header.Value)
		if err != nil {
			return id, nil, fmt.Errorf("the header %s has no id of a schema: %x", h.name, header.Value)
		}
		if len(suffix) > 0 {
			data = slices.Concat(suffix, data)
		}
		return id, data, nil
	}
	return parseSchemaID(data)
}

// parseSchemaID returns the id with which data begins, and the rest.
func parseSchemaID(data []byte) (id schemaID, rest []byte, err error) {
	switch {
	case len(data) >= 5 && data[0] == 0:
		return schemaID{number: int(int32(binary.BigEndian.Uint32(data[1:])))}, data[5:], nil
	case len(data) >= 17 && data[0] == 1:
		return schemaID{hasGUID: true, guid: [16]byte(data[1:17])}, data[17:], nil
	}
	return schemaID{}, nil, errNoSchemaID
}
