package rest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/access/audit"
	"github.com/penstockio/penstock/rest/api"
)

// accessHandlers serve users, ACLs, access keys and the audit log.
type accessHandlers struct {
	worker        Worker
	access        *access.Store
	approvals     approvalHandlers
	auditDir      string
	sealAccessKey func(user, secret string) (string, error)
}

// route adds the calls for users, rules and the audit log. Any node answers them.
func (h accessHandlers) route(engine *gin.Engine) {
	group := engine.Group("/api/v1/access")
	group.GET("/users", respond(func(*gin.Context) (response, error) { return success(h.users()), nil }))
	group.POST("/users", respond(h.createUser))
	group.GET("/users/:user", respond(h.getUser))
	group.PATCH("/users/:user", respond(h.changeUser))
	group.DELETE("/users/:user", respond(h.deleteUser))
	group.POST("/users/:user/access-key", respond(h.createAccessKey))
	group.DELETE("/users/:user/access-key", respond(h.deleteAccessKey))

	group.GET("/rules", respond(func(*gin.Context) (response, error) { return success(h.rules()), nil }))
	group.PATCH("/rules", respond(h.changeRules))
	group.POST("/test", respond(h.testAccess))

	group.GET("/export", respond(h.exportAccess))
	group.POST("/import", respond(h.importAccess))
	group.GET("/lint", respond(func(*gin.Context) (response, error) { return success(append([]string{}, h.access.Lint()...)), nil }))
	group.GET("/audit", respond(h.verifyAudit))
	group.GET("/audit/events", respond(timed(h.searchAudit)))
}

func (h accessHandlers) users() []access.UserInfo {
	users := []access.UserInfo{}
	for _, user := range h.access.Users() {
		users = append(users, user.Info())
	}
	return users
}

func (h accessHandlers) rules() []access.Rule {
	return append([]access.Rule{}, h.access.Rules(func(access.Rule) bool { return true })...)
}

// changeAccess makes changes in the caller's name. They go on if they end the caller's own session, as a new password does.
func (h accessHandlers) changeAccess(c *gin.Context, collect func(*access.Changes) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Request.Context()), requestTimeout)
	defer cancel()
	return h.access.Change(ctx, sessionOf(c), collect)
}

func noSuchUser(name string) error {
	return api.Errorf(http.StatusNotFound, "there is no user %.300q", name)
}

func (h accessHandlers) getUser(c *gin.Context) (response, error) {
	user, exists := h.access.User(pathParam(c, "user"))
	if !exists {
		return response{}, noSuchUser(pathParam(c, "user"))
	}
	return success(user.Info()), nil
}

func (h accessHandlers) createUser(c *gin.Context) (response, error) {
	var request api.NewUser
	if err := decodeBody(c, &request); err != nil {
		return response{}, err
	}
	user := access.User{Name: request.Name, IsSuper: request.IsSuper, Roles: request.Roles}
	if request.Password != "" {
		if err := user.SetPassword(request.Password); err != nil {
			return response{}, err
		}
	}

	err := h.changeAccess(c, func(changes *access.Changes) error {
		if _, exists := changes.User(user.Name); exists {
			return api.Errorf(http.StatusConflict, "the user %.300q exists already", user.Name)
		}
		return changes.PutUser(user)
	})
	return response{status: http.StatusCreated, body: user.Info()}, err
}

func (h accessHandlers) changeUser(c *gin.Context) (response, error) {
	var change api.UserChange
	if err := decodeBody(c, &change); err != nil {
		return response{}, err
	}

	var info access.UserInfo
	err := h.changeAccess(c, func(changes *access.Changes) error {
		user, exists := changes.User(pathParam(c, "user"))
		if !exists {
			return noSuchUser(user.Name)
		}
		if err := applyUserChange(&user, change); err != nil {
			return err
		}
		info = user.Info()
		return changes.PutUser(user)
	})
	return success(info), err
}

func applyUserChange(user *access.User, change api.UserChange) error {
	if change.IsSuper != nil {
		user.IsSuper = *change.IsSuper
	}
	if change.IsDisabled != nil {
		user.IsDisabled = *change.IsDisabled
	}

	roles := slices.DeleteFunc(slices.Concat(user.Roles, change.AddRoles), func(role string) bool {
		return slices.Contains(change.RemoveRoles, role)
	})
	user.Roles = slices.Compact(slices.Sorted(slices.Values(roles)))

	if change.Password != nil {
		return user.SetPassword(*change.Password)
	}
	return nil
}

func (h accessHandlers) deleteUser(c *gin.Context) (response, error) {
	name := pathParam(c, "user")
	err := h.changeAccess(c, func(changes *access.Changes) error {
		if err := changes.DeleteUser(name); err != nil {
			return err
		}
		return h.checkOwnsNothingActive(c, name)
	})
	if err != nil {
		return response{}, err
	}
	if err := h.approvals.deleteRequestsOf(c, pathParam(c, "user")); err != nil {
		return response{}, fmt.Errorf("the user is deleted, but may still have requests. Reject the pending ones: %w", err)
	}
	return response{status: http.StatusNoContent}, nil
}

func (h accessHandlers) changeRules(c *gin.Context) (response, error) {
	var change api.RuleChange
	if err := decodeBody(c, &change); err != nil {
		return response{}, err
	}
	if len(change.Add)+len(change.Remove) == 0 {
		return response{}, api.Errorf(http.StatusBadRequest, `the request needs ACLs in "add" or "remove"`)
	}

	err := h.changeAccess(c, func(changes *access.Changes) error {
		if err := applyToAll(change.Remove, changes.RemoveRule); err != nil {
			return err
		}
		return applyToAll(change.Add, changes.AddRule)
	})
	return response{status: http.StatusNoContent}, err
}

// applyToAll calls apply with each item, up to the first error.
func applyToAll[T any](items []T, apply func(T) error) error {
	for _, item := range items {
		if err := apply(item); err != nil {
			return err
		}
	}
	return nil
}

func (h accessHandlers) testAccess(c *gin.Context) (response, error) {
	var question api.AccessQuestion
	if err := decodeBody(c, &question); err != nil {
		return response{}, err
	}
	if question.User == "" && question.Connector == "" && len(question.Roles) == 0 {
		return response{}, api.Errorf(http.StatusBadRequest, `the request needs "user", "roles" or "connector"`)
	}
	if operations := question.Type.Operations(); !slices.Contains(operations, question.Operation) {
		return response{}, api.Errorf(http.StatusBadRequest, `"op" must be one of %v for a %s`, operations, question.Type)
	}

	identity := access.Identity{User: question.User, Roles: question.Roles}
	if identity.User == "" && len(identity.Roles) > 0 {
		identity.User = access.Any // somebody who has no rules of their own
	}
	session := h.access.NewSession(access.Origin{Address: question.From}, identity)
	if question.Connector != "" {
		session = h.access.ConnectorSession(question.Connector, identity)
	}
	return success(session.Explain(question.Operation, question.Type, question.Name)), nil
}

func (h accessHandlers) exportAccess(*gin.Context) (response, error) {
	return success(api.AccessExport{
		Version: api.AccessExportVersion,
		Users:   h.users(),
		Rules:   h.rules(),
		Quotas:  h.access.Quotas(),
	}), nil
}

// importAccess adds what an export has. It removes nothing, and users keep their passwords.
func (h accessHandlers) importAccess(c *gin.Context) (response, error) {
	var export api.AccessExport
	if err := decodeBody(c, &export); err != nil {
		return response{}, err
	}
	if export.Version != api.AccessExportVersion {
		return response{}, api.Errorf(http.StatusBadRequest, `"v" must be %d, as in an export, not %d`,
			api.AccessExportVersion, export.Version)
	}
	if len(export.Users)+len(export.Rules)+len(export.Quotas) == 0 {
		return response{}, api.Errorf(http.StatusBadRequest, "the export has no users, ACLs or quotas")
	}

	// The store needs an enabled super user at all times, so those come first.
	isActiveSuper := func(u access.UserInfo) bool { return u.IsSuper && !u.IsDisabled }
	first := slices.DeleteFunc(slices.Clone(export.Users), func(u access.UserInfo) bool { return !isActiveSuper(u) })
	users := append(first, slices.DeleteFunc(export.Users, isActiveSuper)...)

	err := h.changeAccess(c, func(changes *access.Changes) error {
		err := applyToAll(users, func(info access.UserInfo) error {
			user, _ := changes.User(info.Name)
			user.IsSuper, user.IsDisabled, user.Roles = info.IsSuper, info.IsDisabled, append([]string(nil), info.Roles...)
			return changes.PutUser(user)
		})
		if err != nil {
			return err
		}
		if err := applyToAll(export.Rules, changes.AddRule); err != nil {
			return err
		}
		return applyToAll(export.Quotas, func(quota access.Quota) error { return changes.SetQuota(quota) })
	})
	return response{status: http.StatusNoContent}, err
}

// verifyAudit checks the audit log of this node.
func (h accessHandlers) verifyAudit(*gin.Context) (response, error) {
	if _, err := os.Stat(h.auditDir); err != nil {
		return response{}, api.Errorf(http.StatusNotFound, "this server has no audit log: %v", err)
	}
	return success(api.NewAuditReport(audit.Verify(h.auditDir))), nil
}

// searchAudit answers with the last lines of the audit log of this node.
func (h accessHandlers) searchAudit(ctx context.Context, c *gin.Context) (response, error) {
	if err := checkQuery(c, "q", "before"); err != nil {
		return response{}, err
	}
	before, err := strconv.ParseUint(c.DefaultQuery("before", "0"), 10, 64)
	if err != nil {
		return response{}, api.Errorf(http.StatusBadRequest, "query parameter before must be the number of a line")
	}

	query := audit.Query{Text: c.Query("q"), Before: before, Limit: defaultPageSize}
	lines, err := audit.Search(ctx, h.auditDir, query)
	return success(lines), err
}
