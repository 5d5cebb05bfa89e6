package registry

import (
	"context"
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/trial"
)

// A subject has no rules of its own. It has those of its topic, whose records it describes.

// NameInContext returns the name of a subject without its context. It is "" for a whole context.
func NameInContext(subject string) string {
	if strings.HasPrefix(subject, ":.") || strings.HasPrefix(subject, EveryContext) {
		_, subject, _ = strings.Cut(subject[1:], ":")
	}
	return subject
}

// ContextOf returns the name of a subject's context.
func ContextOf(subject string) string { return parseSubject(subject).context }

// TopicOf returns T for the subjects T-key and T-value, and for others their own name.
func TopicOf(subject string) string {
	name := NameInContext(subject)
	if topic, isOfKeys := strings.CutSuffix(name, "-key"); isOfKeys {
		return topic
	}
	return strings.TrimSuffix(name, "-value")
}

// Rights are what a user of the registry may do with topics.
type Rights interface {
	MayRead(topic string) bool

	// LimitedUser returns the user for whom [MaxBytesForUsers] and the limits of package trial hold, or "" if they don't.
	LimitedUser() string

	// RequireWrite returns an error that says how to get the right, unless the user has it.
	RequireWrite(topic string) error
}

// MaxBytesForUsers is the size of the registry from which only super users add to it. Tests change it.
var MaxBytesForUsers = 128 << 20

// WithRights returns the registry as someone with limited rights may use it.
func (r *Registry) WithRights(rights Rights) schemas.Registry { return &limitedRegistry{r, rights} }

type limitedRegistry struct {
	registry *Registry
	rights   Rights
}

func (l *limitedRegistry) requireWrite(subject string) error {
	if err := l.rights.RequireWrite(TopicOf(subject)); err != nil {
		return schemas.Errorf(schemas.AccessDenied, "subject %s has the ACLs of topic %s: %v", subject, TopicOf(subject), err)
	}
	return nil
}

// requireUse checks the right to see the versions of a subject. Producers need them as well as consumers.
func (l *limitedRegistry) requireUse(subject string) error {
	if l.rights.MayRead(TopicOf(subject)) {
		return nil
	}
	return l.requireWrite(subject)
}

func (l *limitedRegistry) Register(
	ctx context.Context, subject string, schema schemas.Schema, options schemas.RegisterOptions,
) (schemas.Version, error) {
	if err := l.requireWrite(subject); err != nil {
		return schemas.Version{}, err
	}

	user := l.rights.LimitedUser()
	ctx = trial.ForUser(ctx, user)
	if user != "" && l.registry.Bytes() >= MaxBytesForUsers {
		if known, err := l.registry.Lookup(ctx, subject, schema, options.Normalize); err == nil {
			return known, nil
		}
		return schemas.Version{}, schemas.Errorf(schemas.AccessDenied, "the registry holds more than %d bytes, so only super "+
			"users and connectors without an owner may add schemas: delete subjects that are not needed, with permanent=true", MaxBytesForUsers)
	}
	return l.registry.Register(ctx, subject, schema, options)
}

func (l *limitedRegistry) Lookup(ctx context.Context, subject string, schema schemas.Schema, normalize bool) (schemas.Version, error) {
	if err := l.requireUse(subject); err != nil {
		return schemas.Version{}, err
	}
	return l.registry.Lookup(trial.ForUser(ctx, l.rights.LimitedUser()), subject, schema, normalize)
}

func (l *limitedRegistry) ByVersion(ctx context.Context, subject string, version int) (schemas.Version, error) {
	if err := l.requireUse(subject); err != nil {
		return schemas.Version{}, err
	}
	return l.registry.ByVersion(ctx, subject, version)
}

func (l *limitedRegistry) ByID(ctx context.Context, id int, subject string) (schemas.Schema, error) {
	isUsable, err := l.isUsable(ctx, id, l.registry.Locate(ctx, subject, id))
	if !isUsable {
		return schemas.Schema{}, hiddenError(id, err)
	}
	return l.registry.ByID(ctx, id, subject)
}

func (l *limitedRegistry) ByGUID(ctx context.Context, guid string) (schemas.Schema, error) {
	ids, err := l.registry.IDsOfGUID(ctx, guid)
	for name, id := range ids {
		var isUsable bool
		if isUsable, err = l.isUsable(ctx, id, Qualify(name, "")); isUsable {
			return l.registry.ByGUID(ctx, guid)
		}
	}
	return schemas.Schema{}, hiddenError(guid, err)
}

// isUsable reports whether the user may read one of the subjects that have a schema. subject says in which context the id is.
func (l *limitedRegistry) isUsable(ctx context.Context, id int, subject string) (bool, error) {
	versions, err := l.registry.VersionsWithID(ctx, id, subject, true) // records outlive the versions that were deleted
	return slices.ContainsFunc(versions, func(v schemas.Version) bool { return l.rights.MayRead(TopicOf(v.Subject)) }), err
}

// hiddenError returns the same error for a schema that does not exist and for one that must not be seen.
func hiddenError(id any, failure error) error {
	if failure != nil && schemas.CodeOf(failure) != schemas.SchemaNotFound {
		return failure
	}
	return schemas.Errorf(schemas.SchemaNotFound, "Schema %v not found in the subjects of the topics that may be read", id)
}
