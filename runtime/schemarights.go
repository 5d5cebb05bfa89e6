package runtime

import (
	"context"
	"log/slog"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/registry"
)

// schemasFor returns the worker's schema registry as a connector or a caller may use it, or nil if there is none.
func (e *environment) schemasFor(rights registry.Rights) schemas.Registry {
	switch {
	case e.cfg.Schemas == nil:
		return nil
	case e.cfg.Secrets.Access.IsOpen():
		return e.cfg.Schemas
	}
	return e.cfg.Schemas.WithRights(rights)
}

func (e *environment) converterOptions(rights registry.Rights, account *budget.Account) convert.Options {
	return convert.Options{
		Registry:    e.schemasFor(rights),
		LimitedUser: rights.LimitedUser(),
		Allowlist:   e.allowlistOf(rights.LimitedUser()),
		Account:     account,
	}
}

// NewReader returns a reader of records for the caller in ctx. It uses the schemas that the caller may read.
func (e *environment) NewReader(ctx context.Context) *convert.Reader {
	return convert.NewReader(e.schemasFor(callerRights{access.FromContext(ctx)}), slog.New(slog.DiscardHandler))
}

// MayRead is part of [registry.Rights].
func (c *connectorRights) MayRead(topic string) bool {
	return c.has(right{access.Read, access.Topic, topic})
}

// RequireWrite is part of [registry.Rights].
func (c *connectorRights) RequireWrite(topic string) error {
	return c.check(right{access.Write, access.Topic, topic})
}

// LimitedUser is part of [registry.Rights].
func (c *connectorRights) LimitedUser() string {
	if !c.hasOwner {
		return ""
	}
	return c.session.User
}

// callerRights are the rights of the user who has made a call. Without a session, that is the worker itself.
type callerRights struct{ session *access.Session }

func (c callerRights) LimitedUser() string {
	if c.session == nil || c.session.IsSuper() {
		return ""
	}
	return c.session.User
}

func (c callerRights) MayRead(topic string) bool {
	return c.session == nil || c.session.IsAllowed(access.Read, access.Topic, topic)
}

func (c callerRights) RequireWrite(topic string) error {
	if c.session == nil {
		return nil
	}
	return c.session.Require(access.Write, access.Topic, topic)
}
