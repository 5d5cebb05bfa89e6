package rest

import (
	"context"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/internal/brokerinfo/mqttsessions"
)

// fakeMQTT has sessions of the users ann and bob with the client id a, and one of ann with ab.
type fakeMQTT struct{}

func (fakeMQTT) Sessions(prefix string, from mqttsessions.Key, limit int) (found []mqttsessions.Session, _ error) {
	for _, key := range []string{"a ann", "a bob", "ab ann"} {
		if id, user, _ := strings.Cut(key, " "); strings.HasPrefix(id, prefix) && key >= from.ClientID+" "+from.User {
			found = append(found, mqttsessions.Session{Key: mqttsessions.Key{ClientID: id, User: user}})
		}
	}
	return found[:min(limit, len(found))], nil
}

func (fakeMQTT) Session(_ context.Context, k mqttsessions.Key) (mqttsessions.Session, error) {
	return mqttsessions.Session{Key: k}, nil
}

func (fakeMQTT) Disconnect(context.Context, mqttsessions.Key) error { return nil }
func (fakeMQTT) Delete(context.Context, mqttsessions.Key) error     { return mqttsessions.ErrNoSession }

func TestMQTTSessionsNeedRightsOnTheCluster(t *testing.T) {
	cfg := newSecuredConfig(t)
	cfg.MQTT = fakeMQTT{}
	s := New(cfg, &fakeWorker{})
	expect := func(toSee, toChange int) {
		t.Helper()
		expectAnswer(t, s, requestAs("shop", "GET /api/v1/mqtt/sessions", ""), toSee, "")
		expectAnswer(t, s, requestAs("shop", "GET /api/v1/mqtt/session?client_id=ab", ""), toSee, "")
		expectAnswer(t, s, requestAs("shop", "POST /api/v1/mqtt/session/disconnect?client_id=ab", ""), toChange, "")
	}

	expect(403, 403)
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Cluster, access.ClusterName, access.Describe)
	expect(200, 403)
	expectAnswer(t, s, requestAs("shop", "DELETE /api/v1/mqtt/session?client_id=ab", ""), 403, "")
	accesstest.Allow(t, cfg.Security.Access, "User:shop", access.Cluster, access.ClusterName, access.Alter)
	expect(200, 204)
	expectAnswer(t, s, requestAs("shop", "DELETE /api/v1/mqtt/session?client_id=ab", ""), 404, "has no MQTT session")
}

func TestMQTTSessionsArePagedAndNamed(t *testing.T) {
	cfg := newConfig(t)
	cfg.MQTT = fakeMQTT{}
	s := New(cfg, &fakeWorker{})

	for query, want := range map[string]struct {
		status int
		text   string
	}{
		"sessions?limit=1":                {200, `"next":"YQBib2I"`},
		"sessions?limit=1&cursor=YQBib2I": {200, `[{"client_id":"a","user":"bob"`},
		"sessions?prefix=b":               {200, `{"items":[]}`},
		"sessions?limit=0":                {400, "limit must be"},
		"sessions?cursor=!":               {400, "cursor must be"},
		"session":                         {400, "client_id is missing"},
		"session?client_id=a":             {400, "Several users"},
		"session?client_id=a&user=bob":    {200, `"user":"bob"`},
		"session?client_id=ab":            {200, `"user":"ann"`},
		"session?client_id=b":             {404, "No MQTT session"},
	} {
		expectAnswer(t, s, requestAs("", "GET /api/v1/mqtt/"+query, ""), want.status, want.text)
	}
	expectAnswer(t, s, requestAs("", "GET /api/v1/session", ""), 200, `"has_mqtt":true`)
}

func TestNodeWithoutMQTTSaysSo(t *testing.T) {
	s := New(newConfig(t), &fakeWorker{})

	expectAnswer(t, s, requestAs("", "GET /api/v1/mqtt/sessions", ""), 404, "--mqtt-listen")
	expectAnswer(t, s, requestAs("", "GET /api/v1/session", ""), 200, `"has_mqtt":false`)
}
