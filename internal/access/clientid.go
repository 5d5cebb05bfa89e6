package access

import (
	"net/url"
	"strings"
)

// ownerPrefix begins the id of a Kafka client that a worker has made for a connector with an owner. The owner comes
// first, since the broker cuts long ids off.
const ownerPrefix = "owner="

// ClientIDFor returns the id of a Kafka client that works for the owner of a connector. owner may be "".
func ClientIDFor(owner, id string) string {
	if owner == "" {
		return id
	}

	const maxBytes = 256 // that the client library takes
	id = ownerPrefix + url.QueryEscape(owner) + "/" + id
	return strings.ToValidUTF8(id[:min(len(id), maxBytes)], "")
}

// OwnerOfClientID returns the owner that ClientIDFor has put into an id, or "". Clients choose their ids, so only that
// of a super user can be trusted.
func OwnerOfClientID(id string) string {
	rest, hasOwner := strings.CutPrefix(id, ownerPrefix)
	if !hasOwner {
		return ""
	}

	escaped, _, _ := strings.Cut(rest, "/")
	if owner, err := url.QueryUnescape(escaped); err == nil {
		return owner
	}
	return escaped // it was cut off within an escape
}
