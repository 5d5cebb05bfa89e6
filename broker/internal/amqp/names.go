package amqp

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/topic"
)

// kind is a kind of definition. The values are stored.
type kind byte

const (
	kindExchange kind = 'e'
	kindQueue    kind = 'q'
	kindBinding  kind = 'r' // sorts last, so that bindings are loaded after what they connect
)

func (k kind) String() string {
	if k == kindQueue {
		return "queue"
	}
	return "exchange"
}

// address identifies a queue or an exchange.
type address struct {
	kind        kind
	vhost, name string
}

func (a address) String() string {
	return fmt.Sprintf("%s '%s' in vhost '%s'", a.kind, a.name, a.vhost)
}

func (a address) notFound() error { return wire.NotFound.Errorf("no %s", a) }

// sibling returns another address in the same virtual host.
func (a address) sibling(k kind, name string) address { return address{k, a.vhost, name} }

// resource returns the name of a queue's topic and group, or the topic name by which ACLs refer to an exchange.
// Different addresses have different names, even if '.' and '_' count as equal; see docs/internals/formats/amqp.md.
func (a address) resource() string {
	const maxVhostLength = 100
	vhost := abbreviate(strings.ReplaceAll(escape(a.vhost), ".", "-2e"), maxVhostLength)
	switch a.vhost {
	case "/":
		vhost = "default"
	case "default":
		vhost = "-64efault"
	}

	prefix := "amqp." + vhost + "." + a.kind.String()
	if a.name == "" {
		return prefix
	}
	return abbreviate(prefix+"."+escape(a.name), topic.MaxNameLength)
}

func escape(name string) string {
	escaped := make([]byte, 0, len(name))
	for _, c := range []byte(name) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '.':
			escaped = append(escaped, c)
		case c == '-':
			escaped = append(escaped, "--"...)
		default:
			escaped = fmt.Appendf(escaped, "-%02x", c)
		}
	}
	return string(escaped)
}

// abbreviate replaces the end of a name that is too long by a hash. Only such names have exactly the given length.
func abbreviate(name string, length int) string {
	if len(name) < length {
		return name
	}

	sum := sha256.Sum256([]byte(name))
	suffix := "-h" + hex.EncodeToString(sum[:20])
	return name[:length-len(suffix)] + suffix
}
