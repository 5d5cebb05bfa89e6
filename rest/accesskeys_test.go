package rest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/accesstest"
	"github.com/penstockio/penstock/rest/api"
)

const keyOfShop = " /api/v1/access/users/shop/access-key"

func TestSecretOfAccessKeyIsShownOnce(t *testing.T) {
	cfg := newSecuredConfig(t)
	cfg.SealAccessKey = func(user, secret string) (string, error) { return user + ":" + secret, nil }
	s := New(cfg, &fakeWorker{isReady: true})

	var key api.AccessKey
	created := expectAnswer(t, s, requestAs("admin", "POST"+keyOfShop, ""), 201, `"access_key":"shop"`)
	if err := json.Unmarshal(created.Body.Bytes(), &key); err != nil {
		t.Fatal(err)
	}
	expectAnswer(t, s, requestAs("admin", "PATCH /api/v1/access/users/shop", `{"add_roles":["sales"]}`), 200, "")

	if user, _ := s.access.User("shop"); user.AccessKey != "shop:"+key.Secret {
		t.Errorf("the user has the key %q", user.AccessKey)
	}
	files, _ := filepath.Glob(filepath.Join(cfg.Security.AuditDir, "*.jsonl"))
	audited, _ := os.ReadFile(files[0])
	exported := expectAnswer(t, s, requestAs("admin", "GET /api/v1/access/export", ""), 200, `"has_access_key":true`)
	isLeaked := strings.Contains(exported.Body.String()+string(audited), key.Secret)
	if isLeaked || !strings.Contains(string(audited), "set-access-key") {
		t.Errorf("the audit log must have the change, and nothing the secret:\n%s\n%s", audited, exported.Body)
	}

	expectAnswer(t, s, requestAs("admin", "DELETE"+keyOfShop, ""), 204, "")
	expectAnswer(t, s, requestAs("admin", "DELETE"+keyOfShop, ""), 404, "no access key")
}

func TestAccessKeyIsRefused(t *testing.T) {
	cfg := newSecuredConfig(t)
	expectAnswer(t, New(cfg, &fakeWorker{isReady: true}), requestAs("admin", "POST"+keyOfShop, ""), 409, "no broker")

	cfg.SealAccessKey = func(string, string) (string, error) { return "sealed", nil }
	s := New(cfg, &fakeWorker{isReady: true})
	expectAnswer(t, s, requestAs("shop", "POST"+keyOfShop, ""), 403, "")
	expectAnswer(t, s, requestAs("admin", "POST /api/v1/access/users/nobody/access-key", ""), 404, "no user")
	expectAnswer(t, s, requestAs("admin", "POST /api/v1/access/users/CN=a,O=b/access-key", ""), 400, "commas")

	accesstest.Allow(t, s.access, "User:shop", access.Cluster, access.ClusterName, access.Alter)
	expectAnswer(t, s, requestAs("shop", "POST /api/v1/access/users/admin/access-key", ""), 403, "super user")
}
