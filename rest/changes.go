package rest

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"regexp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
)

// maxAuditedBody is the size up to which the body of a call is copied into the audit log.
const maxAuditedBody = 16 << 10

// auditedCall is what the audit log says about a change that is not one of a configuration.
type auditedCall struct {
	Path string          `json:"path"`
	Body json.RawMessage `json:"body,omitempty"`
}

// recordChange writes the call into the audit log.
func (g *guardedCall) recordChange() error {
	if !g.isAboutConfigs {
		call := auditedCall{Path: g.c.Request.URL.RequestURI()}
		if len(g.body) <= maxAuditedBody && json.Valid(g.body) {
			call.Body = g.body
		}
		g.after = call
	}

	err := g.session.RecordChange(g.right.change, g.resource, g.before, g.after)
	if errors.Is(err, access.ErrTooMuchToAudit) {
		return api.Errorf(http.StatusTooManyRequests, "%v", err)
	}
	return err
}

// noteConfigs says that the call changes the configuration of a connector. One that does not exist is nil.
func (g *guardedCall) noteConfigs(connector string, before, after map[string]string) {
	g.resource, g.isAboutConfigs = g.resourceOf(connector), true
	if before != nil {
		g.before = g.withoutSecrets(before)
	}
	if after != nil {
		g.after = g.withoutSecrets(after)
	}
}

// valueWithSecret matches URLs with a user, and connection strings with a password.
var valueWithSecret = regexp.MustCompile(`(?i)://[^/\s]*@|(password|passwd|pwd|secret|token|key|sig)\s*=`)

// withoutSecrets returns a configuration for the audit log. That is kept for long, so a value is hidden when in doubt: all of
// them are if the class does not say which of its keys are passwords.
func (g *guardedCall) withoutSecrets(config map[string]string) map[string]string {
	if isForPipeline(g.c) {
		return pipelinefile.MaskedSettings(config, auditedPipeline)
	}

	ctx, cancel := requestContext(g.c)
	defer cancel()
	keys, err := g.server.worker.PluginConfig(ctx, config["connector.class"], "")

	isPassword := map[string]bool{}
	for _, key := range keys {
		isPassword[key.Name] = key.Type == "PASSWORD"
	}

	shown := new(connectapi.ConfigDef).Redact(providers.Mask(config, nil))
	for key, value := range shown {
		isInDoubt := err != nil && key != "connector.class" && key != "name"
		if isInDoubt || isPassword[key] || valueWithSecret.MatchString(value) {
			shown[key] = connectapi.Hidden
		}
	}
	return shown
}

// patched returns a configuration as a patch would leave it.
func patched(config map[string]string, patch api.Patch) map[string]string {
	result := map[string]string{}
	maps.Copy(result, config)
	for key, value := range patch {
		if value == nil {
			delete(result, key)
		} else {
			result[key] = *value
		}
	}
	return result
}
