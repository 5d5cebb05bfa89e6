package rest

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/registry"
)

// A subject has no rules of its own. It has those of its topic, whose records it describes.

// forbiddenCode is the code with which Confluent's registry denies a call.
const forbiddenCode = 40301

// schemaRefusal is the error of a check that is answered as the schema registry does.
type schemaRefusal struct{ schemaError }

func (r schemaRefusal) Error() string { return r.Message }

func mayReadSubject(c *gin.Context, subject string) bool {
	return sessionOf(c).IsAllowed(access.Read, access.Topic, registry.TopicOf(subject))
}

// readableVersions removes the versions that the caller may not read.
func readableVersions(c *gin.Context, versions []schemas.Version) []schemas.Version {
	return slices.DeleteFunc(versions, func(v schemas.Version) bool { return !mayReadSubject(c, v.Subject) })
}

// onSubject needs an operation on the topic of the subject in the path.
func onSubject(op access.Operation) check {
	return func(g *guardedCall) error {
		subject := subjectParam(g.c)
		err := g.requireOnSubject(op, subject)
		if err != nil && !g.session.IsAllowed(access.Describe, access.Topic, registry.TopicOf(subject)) {
			return schemaRefusal{schemaError{int(schemas.SubjectNotFound), fmt.Sprintf("Subject '%s' not found.", subject)}}
		}
		return err
	}
}

func (g *guardedCall) requireOnSubject(op access.Operation, subject string) error {
	g.resource = "subject:" + subject
	if err := g.require(op, access.Topic, registry.TopicOf(subject)); err != nil {
		return schemaRefusal{schemaError{forbiddenCode, err.Error()}}
	}
	return nil
}

// onSettings needs an operation on the subject in the path, or one on the cluster if the path names a whole context.
func onSettings(ofSubject, ofCluster access.Operation) check {
	return func(g *guardedCall) error {
		subject := subjectParam(g.c)
		if name := registry.NameInContext(subject); name == "" || name == "__GLOBAL" {
			return onCluster(ofCluster)(g)
		}
		return g.requireOnSubject(ofSubject, subject)
	}
}

func mayRegisterSchema(g *guardedCall) error {
	if err := g.requireOnSubject(access.Write, subjectParam(g.c)); err != nil {
		return err
	}

	request, _, _ := readSchema(g.c) // the handler reports a mistake
	g.rewind()
	if request.ID > 0 {
		if err := g.requireImport(); err != nil {
			return err
		}
	}
	return mayUseReferences(g)
}

func maySetMode(g *guardedCall) error {
	if err := onSettings(access.Write, access.AlterConfigs)(g); err != nil {
		return err
	}

	var request modeAnswer
	_ = g.decode(&request) // the handler reports a mistake
	if strings.EqualFold(strings.TrimSpace(request.Mode), string(registry.Import)) {
		return g.requireImport()
	}
	return nil
}

// requireImport checks the right to choose the ids of schemas. New ids follow the highest one, so that concerns everybody.
func (g *guardedCall) requireImport() error {
	if err := g.require(access.AlterConfigs, access.Cluster, access.ClusterName); err != nil {
		return schemaRefusal{schemaError{forbiddenCode, "An import chooses ids: " + err.Error()}}
	}
	return nil
}

// mayCompareSchema is for calls that compare a schema with those of a subject. Producers make them as well as consumers.
func mayCompareSchema(g *guardedCall) error {
	if !g.session.IsAllowed(access.Write, access.Topic, registry.TopicOf(subjectParam(g.c))) {
		if err := onSubject(access.Read)(g); err != nil {
			return err
		}
	}
	return mayUseReferences(g)
}

// mayUseReferences needs the right to read the subjects that a schema refers to, since its resolved form shows them.
func mayUseReferences(g *guardedCall) error {
	defer g.rewind()
	request, _, _ := readSchema(g.c) // the handler reports a mistake

	for _, reference := range request.References {
		if err := g.require(access.Read, access.Topic, registry.TopicOf(reference.Subject)); err != nil {
			return schemaRefusal{schemaError{forbiddenCode, err.Error()}}
		}
	}
	return nil
}

// isReadable reports whether the caller may read one of the subjects that have a schema. subject says in which context the id is.
func (h schemaHandlers) isReadable(ctx context.Context, c *gin.Context, id int, subject string) (bool, error) {
	if sessionOf(c).IsSuper() {
		return true, nil
	}

	versions, err := h.registry.VersionsWithID(ctx, id, subject, true) // records outlive the versions that were deleted
	if schemas.CodeOf(err) == schemas.SchemaNotFound {
		return false, nil
	}
	return len(readableVersions(c, versions)) > 0, err
}

// contextFilter returns a function that reports whether the caller may know that a context exists.
func (h schemaHandlers) contextFilter(ctx context.Context, c *gin.Context) (isVisible func(name string) bool) {
	if sessionOf(c).IsAllowed(access.Describe, access.Cluster, access.ClusterName) {
		return func(string) bool { return true }
	}

	visible := map[string]bool{registry.DefaultContext: true}
	subjects, _ := h.registry.Subjects(ctx, registry.Filter{Prefix: registry.EveryContext}) // in doubt they are left out
	for _, subject := range subjects {
		if name := registry.ContextOf(subject); !visible[name] {
			visible[name] = mayReadSubject(c, subject)
		}
	}
	return func(name string) bool { return visible[name] }
}

func mayReadSchemaID(g *guardedCall) error {
	ctx, cancel := requestContext(g.c)
	defer cancel()
	h := schemaHandlers{g.server.cfg.Schemas}
	id, err := strconv.Atoi(pathParam(g.c, "id"))
	if err != nil {
		return hideSchema(pathParam(g.c, "id"), nil)
	}

	if isReadable, err := h.isReadable(ctx, g.c, id, h.locate(ctx, g.c, id)); !isReadable {
		return hideSchema(strconv.Itoa(id), err)
	}
	return nil
}

func mayReadSchemaGUID(g *guardedCall) error {
	ctx, cancel := requestContext(g.c)
	defer cancel()
	h, guid := schemaHandlers{g.server.cfg.Schemas}, pathParam(g.c, "guid")
	ids, err := h.registry.IDsOfGUID(ctx, guid)
	if err != nil && schemas.CodeOf(err) != schemas.SchemaNotFound {
		return hideSchema(guid, err)
	}

	for name, id := range ids {
		if isReadable, err := h.isReadable(ctx, g.c, id, registry.Qualify(name, "")); isReadable {
			return nil
		} else if err != nil {
			return hideSchema(guid, err)
		}
	}
	return hideSchema(guid, nil)
}

// hideSchema returns the answer for a schema that does not exist, or for failure if the registry could not tell.
func hideSchema(id string, failure error) error {
	if failure == nil {
		failure = schemas.Errorf(schemas.SchemaNotFound, "Schema %s not found", id)
	}
	return schemaRefusal{toSchemaError(failure)}
}
