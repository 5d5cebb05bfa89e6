package api

import (
	"context"
	"net/http"
	"net/netip"
	"net/url"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/audit"
)

const accessPath = "/api/v1/access"

// NewUser is the body of POST /api/v1/access/users.
type NewUser struct {
	Name     string   `json:"name"`
	Password string   `json:"password,omitempty"` // none: the user logs in with a certificate or a token
	IsSuper  bool     `json:"super,omitempty"`
	Roles    []string `json:"roles,omitempty"`
}

// UserChange is the body of PATCH /api/v1/access/users/{user}. What it leaves out stays as it is.
type UserChange struct {
	Password    *string  `json:"password,omitempty"`
	IsSuper     *bool    `json:"super,omitempty"`
	IsDisabled  *bool    `json:"disabled,omitempty"`
	AddRoles    []string `json:"add_roles,omitempty"`
	RemoveRoles []string `json:"remove_roles,omitempty"`
}

// RuleChange is the body of PATCH /api/v1/access/rules.
type RuleChange struct {
	Add    []access.Rule `json:"add,omitempty"`
	Remove []access.Rule `json:"remove,omitempty"`
}

// AccessQuestion is the body of POST /api/v1/access/test. With Connector, User is the connector's owner.
type AccessQuestion struct {
	User      string              `json:"user,omitempty"`
	Roles     []string            `json:"roles,omitempty"` // as from a token
	Connector string              `json:"connector,omitempty"`
	Operation access.Operation    `json:"op"`
	Type      access.ResourceType `json:"type"`
	Name      string              `json:"name"`
	From      netip.Addr          `json:"from,omitzero"`
}

// AccessExportVersion is the version of the format of an AccessExport.
const AccessExportVersion = 1

// AccessExport has the users, rules and quotas of a server, without any credentials.
type AccessExport struct {
	Version int               `json:"v"`
	Users   []access.UserInfo `json:"users"`
	Rules   []access.Rule     `json:"rules"`
	Quotas  []access.Quota    `json:"quotas"`
}

// AuditReport is the answer to GET /api/v1/access/audit.
type AuditReport struct {
	audit.Summary
	Problem string `json:"problem,omitempty"` // "": the log is intact
}

// NewAuditReport returns the report for the results of audit.Verify.
func NewAuditReport(summary audit.Summary, err error) AuditReport {
	if err != nil {
		return AuditReport{Summary: summary, Problem: err.Error()}
	}
	return AuditReport{Summary: summary}
}

// Users returns all users.
func (c *Client) Users(ctx context.Context) ([]access.UserInfo, error) {
	return call[[]access.UserInfo](ctx, c, http.MethodGet, accessPath+"/users", nil)
}

// User returns a user.
func (c *Client) User(ctx context.Context, name string) (access.UserInfo, error) {
	return call[access.UserInfo](ctx, c, http.MethodGet, userPath(name), nil)
}

// CreateUser creates a user.
func (c *Client) CreateUser(ctx context.Context, request NewUser) (access.UserInfo, error) {
	return call[access.UserInfo](ctx, c, http.MethodPost, accessPath+"/users", request)
}

// ChangeUser changes a user.
func (c *Client) ChangeUser(ctx context.Context, name string, change UserChange) (access.UserInfo, error) {
	return call[access.UserInfo](ctx, c, http.MethodPatch, userPath(name), change)
}

// DeleteUser deletes a user. The rules that name the user stay.
func (c *Client) DeleteUser(ctx context.Context, name string) error {
	return c.do(ctx, http.MethodDelete, userPath(name), nil, nil)
}

// Rules returns all rules.
func (c *Client) Rules(ctx context.Context) ([]access.Rule, error) {
	return call[[]access.Rule](ctx, c, http.MethodGet, accessPath+"/rules", nil)
}

// ChangeRules removes and adds rules.
func (c *Client) ChangeRules(ctx context.Context, change RuleChange) error {
	return c.do(ctx, http.MethodPatch, accessPath+"/rules", change, nil)
}

// TestAccess returns whether somebody may do something, and why.
func (c *Client) TestAccess(ctx context.Context, question AccessQuestion) (access.Decision, error) {
	return call[access.Decision](ctx, c, http.MethodPost, accessPath+"/test", question)
}

// ExportAccess returns all users, rules and quotas.
func (c *Client) ExportAccess(ctx context.Context) (AccessExport, error) {
	return call[AccessExport](ctx, c, http.MethodGet, accessPath+"/export", nil)
}

// ImportAccess adds the users, rules and quotas of an export.
func (c *Client) ImportAccess(ctx context.Context, export AccessExport) error {
	return c.do(ctx, http.MethodPost, accessPath+"/import", export, nil)
}

// LintAccess returns a sentence for each user or rule that is probably not meant as it is.
func (c *Client) LintAccess(ctx context.Context) ([]string, error) {
	return call[[]string](ctx, c, http.MethodGet, accessPath+"/lint", nil)
}

// VerifyAudit has the server check its audit log.
func (c *Client) VerifyAudit(ctx context.Context) (AuditReport, error) {
	return call[AuditReport](ctx, c, http.MethodGet, accessPath+"/audit", nil)
}

func userPath(name string) string { return accessPath + "/users/" + url.PathEscape(name) }
