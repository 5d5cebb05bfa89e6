package cluster

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/elastic/go-elasticsearch/v8/esapi"
)

const identifyTimeout = 2 * time.Second

// Identity is what the name of an index stands for. It is one of the constants, or the time at which the index was
// created, its uuid and the uuid of its history, with slashes between them.
type Identity string

// The identities of names without a known index.
const (
	IdentityUnknown   Identity = ""
	IdentityMissing   Identity = "missing"
	IdentityForbidden Identity = "forbidden" // the user may not read it

	// aliasPrefix goes before the identity of the newest index of an alias or a data stream.
	aliasPrefix = "alias of "
)

// Exists reports whether the name is known to stand for something.
func (id Identity) Exists() bool { return id != IdentityUnknown && id != IdentityMissing }

// IsAlias reports whether the name is that of an alias or a data stream.
func (id Identity) IsAlias() bool { return strings.HasPrefix(string(id), aliasPrefix) }

// OfIndex returns the identity of the index itself, also if the name is an alias.
func (id Identity) OfIndex() Identity { return Identity(strings.TrimPrefix(string(id), aliasPrefix)) }

// Created returns the time at which the index was created, or "" if that is not known.
func (id Identity) Created() string {
	created, _, hasParts := strings.Cut(string(id.OfIndex()), "/")
	if !hasParts {
		return ""
	}
	return created
}

// IsRestoredFrom reports whether an index is a restored copy of an earlier one. Other copies have another time of creation.
func (id Identity) IsRestoredFrom(earlier Identity) bool {
	return id.Created() != "" && id.Created() == earlier.Created() && id.OfIndex() != earlier.OfIndex()
}

// Identify returns what a name stands for. It asks the server once. It never fails or waits for a server that is
// away: documents don't depend on it.
func (c *Client) Identify(ctx context.Context, index string) Identity {
	timeout := min(c.ReadTimeout, identifyTimeout)
	status, reply, err := c.Do(ctx, timeout, MaxShortReply, esapi.IndicesGetSettingsRequest{
		Index:        InPath(index),
		Name:         []string{"index.creation_date", "index.uuid", "index.history.uuid"},
		FlatSettings: esapi.BoolPtr(true),
	})
	switch {
	case err != nil:
		return IdentityUnknown
	case status == http.StatusNotFound && ErrorOf(reply).Type == TypeNoIndex:
		return IdentityMissing
	case status == http.StatusForbidden && ErrorOf(reply).Type != TypeBlocked:
		return IdentityForbidden
	}

	var byName map[string]struct {
		Settings map[string]string `json:"settings"`
	}
	if status != http.StatusOK || json.Unmarshal(reply, &byName) != nil || len(byName) == 0 {
		return IdentityUnknown
	}
	if found, isIndex := byName[index]; isIndex {
		return identityOf(found.Settings)
	}
	newest := slices.Max(slices.Collect(maps.Keys(byName)))
	return aliasPrefix + identityOf(byName[newest].Settings)
}

func identityOf(settings map[string]string) Identity {
	return Identity(settings["index.creation_date"] + "/" + settings["index.uuid"] + "/" + settings["index.history.uuid"])
}
