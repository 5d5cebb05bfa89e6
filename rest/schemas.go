package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/registry"
	"github.com/penstockio/penstock/runtime/schemas/trial"
)

// The calls of the schema registry are those of Confluent's, with the same error codes. Any worker answers them.

const schemaContentType = "application/vnd.schemaregistry.v1+json"

// registryVersion is the version of Confluent's registry whose interface we serve.
const registryVersion = "8.0.0"

// schemaHandlers has the handlers of the schema registry.
type schemaHandlers struct{ registry *registry.Registry }

// routeAll adds the calls of the schema registry.
func (h schemaHandlers) routeAll(engine *gin.Engine) {
	h.route(&engine.RouterGroup)

	// Clients that use a context often have it in the address of the registry, as in http://localhost:8083/contexts/.name.
	h.route(engine.Group("/contexts/:context"))

	engine.GET("/contexts", respondSchema(h.listContexts))
	engine.DELETE("/contexts/:context", respondSchema(h.deleteContext))
	engine.GET("/v1/metadata/version", respondSchema(func(context.Context, *gin.Context) (any, error) {
		return map[string]string{"version": registryVersion, "commitId": "penstock"}, nil
	}))
	engine.GET("/v1/metadata/id", respondSchema(func(context.Context, *gin.Context) (any, error) {
		return clusterID{Scope: scope{Path: []string{}, Clusters: map[string]string{}}}, nil
	}))
}

// route adds the calls that exist in each context.
func (h schemaHandlers) route(group *gin.RouterGroup) {
	get := func(path string, handle schemaHandler) {
		group.GET(path, respondSchema(handle))
		group.HEAD(path, respondSchema(handle)) // the HTTP server leaves out the body
	}
	post := func(path string, handle schemaHandler) { group.POST(path, respondSchema(handle)) }
	put := func(path string, handle schemaHandler) { group.PUT(path, respondSchema(handle)) }
	del := func(path string, handle schemaHandler) { group.DELETE(path, respondSchema(handle)) }

	get("/schemas", h.listSchemas)
	get("/schemas/types", func(context.Context, *gin.Context) (any, error) { return registry.Types(), nil })
	get("/schemas/ids/:id", h.getSchema)
	get("/schemas/ids/:id/schema", h.getSchemaText)
	get("/schemas/ids/:id/subjects", h.getSubjectsOfSchema)
	get("/schemas/ids/:id/versions", h.getVersionsOfSchema)
	get("/schemas/guids/:guid", h.getSchemaByGUID)
	get("/schemas/guids/:guid/ids", h.getIDsOfGUID)

	get("/subjects", h.listSubjects)
	post("/subjects/:subject", h.lookUpSchema)
	del("/subjects/:subject", h.deleteSubject)
	get("/subjects/:subject/versions", h.listVersions)
	post("/subjects/:subject/versions", h.registerSchema)
	get("/subjects/:subject/versions/:version", h.getVersion)
	get("/subjects/:subject/versions/:version/schema", h.getVersionText)
	get("/subjects/:subject/versions/:version/referencedby", h.getReferencedBy)
	del("/subjects/:subject/versions/:version", h.deleteVersion)

	post("/compatibility/subjects/:subject/versions", h.checkCompatibility)
	post("/compatibility/subjects/:subject/versions/:version", h.checkCompatibility)

	for _, path := range []string{"/config", "/config/:subject"} {
		get(path, h.getLevel)
		put(path, h.putLevel)
		del(path, h.deleteLevel)
	}
	for _, path := range []string{"/mode", "/mode/:subject"} {
		get(path, h.getMode)
		put(path, h.putMode)
		del(path, h.deleteMode)
	}
}

// clusterID answers tools that want to know which cluster the registry belongs to. Ours has no id of its own.
type clusterID struct {
	ID    string `json:"id"`
	Scope scope  `json:"scope"`
}

type scope struct {
	Path     []string          `json:"path"`
	Clusters map[string]string `json:"clusters"`
}

// schemaHandler returns what a call is answered with: rawSchema as it is, nil as no content, and anything else as JSON.
type schemaHandler func(ctx context.Context, c *gin.Context) (any, error)

// rawSchema is the text of a schema as a whole answer.
type rawSchema string

func respondSchema(handle schemaHandler) gin.HandlerFunc {
	return func(c *gin.Context) {
		ctx, cancel := requestContext(c)
		defer cancel()
		if session := sessionOf(c); !session.IsUnrestricted() {
			ctx = trial.ForUser(ctx, session.User)
		}

		body, err := handle(ctx, c)
		c.Header("Content-Type", schemaContentType)
		if err != nil {
			answer := toSchemaError(err)
			writeJSON(c, answer.status(), answer)
			return
		}
		switch body := body.(type) {
		case nil:
			c.Status(http.StatusNoContent)
		case rawSchema:
			writeBody(c, http.StatusOK, schemaContentType, []byte(body))
		default:
			writeJSON(c, http.StatusOK, body)
		}
	}
}

// schemaError is the body of an answer to a call that failed. Its code is more precise than the HTTP status.
type schemaError struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

// status returns the HTTP status: the first three digits of the code.
func (e schemaError) status() int {
	if e.Code >= 1000 {
		return e.Code / 100
	}
	return e.Code
}

func toSchemaError(err error) schemaError {
	var answer *api.Error
	switch code := schemas.CodeOf(err); {
	case code != 0:
		return schemaError{int(code), err.Error()}
	case errors.As(err, &answer):
		return schemaError{answer.ErrorCode, answer.Message}
	}
	return schemaError{int(schemas.StoreFailed), err.Error()}
}

// schemaRequest is the body of a call that has a schema.
type schemaRequest struct {
	Schema     string              `json:"schema"`
	Type       schemas.Type        `json:"schemaType"`
	References []schemas.Reference `json:"references"`
	ID         int                 `json:"id"`
	Version    int                 `json:"version"`

	// These change what clients do with data, so a registry that forgot them would be dangerous.
	Metadata json.RawMessage `json:"metadata"`
	RuleSet  json.RawMessage `json:"ruleSet"`
}

func readSchema(c *gin.Context) (schemaRequest, schemas.Schema, error) {
	request := schemaRequest{Type: schemas.Avro}
	body, err := readBody(c)
	if err == nil {
		err = checkUTF8(body)
	}
	if err != nil {
		return request, schemas.Schema{}, err
	}
	if err := json.Unmarshal(body, &request); err != nil {
		return request, schemas.Schema{}, describeJSONError(err, body, 0, &request)
	}

	for name, value := range map[string]json.RawMessage{"metadata": request.Metadata, "ruleSet": request.RuleSet} {
		if text := string(value); text != "" && text != "null" && text != "{}" {
			return request, schemas.Schema{}, schemas.Errorf(schemas.InvalidRuleSet,
				"%s is not supported: this registry would not apply it", name)
		}
	}
	request.Type = cmp.Or(request.Type, schemas.Avro)
	request.Schema = string(textfile.Default.ToUTF8([]byte(request.Schema))) // clients put a whole file into the string
	if request.Schema == "" {
		return request, schemas.Schema{}, schemas.Errorf(schemas.InvalidSchema, `Empty schema: the request needs "schema"`)
	}
	return request, schemas.Schema{Type: request.Type, Text: request.Schema, References: request.References}, nil
}

// versionAnswer is a version of a subject. Fields that do not belong to an answer are left empty.
type versionAnswer struct {
	Subject    string              `json:"subject,omitempty"`
	Version    int                 `json:"version,omitempty"`
	ID         int                 `json:"id,omitempty"`
	GUID       string              `json:"guid,omitempty"`
	Type       schemas.Type        `json:"schemaType,omitempty"` // missing for Avro
	References []schemas.Reference `json:"references,omitempty"`
	Metadata   json.RawMessage     `json:"metadata,omitempty"`
	RuleSet    json.RawMessage     `json:"ruleSet,omitempty"`
	Schema     string              `json:"schema"`
	MaxID      int                 `json:"maxId,omitempty"`
}

func answerVersion(v schemas.Version) versionAnswer {
	answer := versionAnswer{
		Subject:    v.Subject,
		Version:    v.Version,
		ID:         v.ID,
		GUID:       v.GUID,
		Type:       v.Type,
		References: v.References,
		Metadata:   v.Metadata,
		RuleSet:    v.RuleSet,
		Schema:     v.Text,
	}
	if v.Type == schemas.Avro {
		answer.Type = ""
	}
	return answer
}

func answerVersions(versions []schemas.Version) []versionAnswer {
	answers := []versionAnswer{}
	for _, v := range versions {
		answers = append(answers, answerVersion(v))
	}
	return answers
}

func (h schemaHandlers) listSchemas(ctx context.Context, c *gin.Context) (any, error) {
	filter, err := subjectFilter(c)
	if err != nil {
		return nil, err
	}
	isLatestOnly, err := optionQuery(c, "latestOnly")
	if err != nil {
		return nil, err
	}

	versions, err := h.registry.Versions(ctx, filter, func(v schemas.Version) bool { return mayReadSubject(c, v.Subject) })
	if err != nil {
		return nil, err
	}
	if isLatestOnly {
		versions = latestVersions(versions)
	}
	if versions, err = page(c, versions); err != nil {
		return nil, err
	}
	return answerVersions(versions), checkListSize(versions)
}

// maxListBytes bounds what a client can make the registry send. Tests change it.
var maxListBytes = 32 << 20

func checkListSize(versions []schemas.Version) error {
	size := 0
	for i, v := range versions {
		if size += v.Size(); size > maxListBytes {
			return api.Errorf(http.StatusUnprocessableEntity, "the schemas take more than %d bytes. Ask for %d at a time, with "+
				"the query parameters limit and offset", maxListBytes, i)
		}
	}
	return nil
}

// hasRoom reports whether the caller may add to the registry.
func (h schemaHandlers) hasRoom(c *gin.Context) bool {
	return sessionOf(c).IsSuper() || h.registry.Bytes() < registry.MaxBytesForUsers
}

func fullRegistryError() error {
	return api.Errorf(http.StatusForbidden, "the registry holds more than %d bytes, so only super users may add schemas "+
		"and settings. Delete settings that are not needed, and subjects with permanent=true", registry.MaxBytesForUsers)
}

// checkRoom returns an error if the registry is too full for a new version from this caller.
func (h schemaHandlers) checkRoom(ctx context.Context, c *gin.Context, schema schemas.Schema, normalize bool) error {
	if h.hasRoom(c) {
		return nil
	}
	if _, err := h.registry.FindSchema(ctx, subjectParam(c), schema, registry.LookupOptions{Normalize: normalize}); err == nil {
		return nil // producers register their schema at each start
	}
	return fullRegistryError()
}

// checkRoomForSetting returns an error if the registry is too full for a new level or mode from this caller. One that
// exists may be changed. get is the method of the registry that reads it.
func checkRoomForSetting[S any](
	ctx context.Context, h schemaHandlers, c *gin.Context, get func(context.Context, string, bool) (S, error),
) error {
	if h.hasRoom(c) {
		return nil
	}

	_, err := get(ctx, subjectParam(c), false)
	if code := schemas.CodeOf(err); code == schemas.SubjectHasNoLevel || code == schemas.SubjectHasNoMode {
		return fullRegistryError()
	}
	return err
}

// latestVersions returns the last version of each subject. The versions are sorted.
func latestVersions(versions []schemas.Version) []schemas.Version {
	var latest []schemas.Version
	for i, v := range versions {
		if i == len(versions)-1 || versions[i+1].Subject != v.Subject {
			latest = append(latest, v)
		}
	}
	return latest
}

// subjectParam returns the subject in the path, or the context in the path if there is no subject.
func subjectParam(c *gin.Context) string { return inContext(c, pathParam(c, "subject")) }

// inContext returns the full name of a subject: the context in the path belongs to it, unless the name has one itself.
func inContext(c *gin.Context, subject string) string {
	if context := pathParam(c, "context"); context != "" {
		return registry.Qualify(context, subject)
	}
	return subject
}

func subjectFilter(c *gin.Context) (filter registry.Filter, err error) {
	prefix, isGiven := c.GetQuery("subjectPrefix")
	if !isGiven && c.Param("context") == "" {
		prefix = registry.EveryContext
	}
	filter.Prefix = inContext(c, prefix)

	if filter.Deleted, err = optionQuery(c, "deleted"); err != nil {
		return filter, err
	}
	filter.DeletedOnly, err = optionQuery(c, "deletedOnly")
	return filter, err
}

// page returns the part of a list that the query parameters offset and limit select.
func page[T any](c *gin.Context, list []T) ([]T, error) {
	offset, err := intQuery(c, "offset", 0)
	if err != nil {
		return nil, err
	}
	limit, err := intQuery(c, "limit", 0) // 0: all
	if err != nil {
		return nil, err
	}

	list = list[min(max(offset, 0), len(list)):]
	if limit > 0 {
		list = list[:min(limit, len(list))]
	}
	return list, nil
}

func intQuery(c *gin.Context, name string, byDefault int) (int, error) {
	text, ok := c.GetQuery(name)
	if !ok {
		return byDefault, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, api.Errorf(http.StatusBadRequest, "query parameter %s=%s must be a number", name, text)
	}
	return n, nil
}

// anyID makes [registry.Registry.Locate] find a subject whatever schemas it has.
const anyID = 0

// locate returns the subject in the query, in the context in which it has the id.
func (h schemaHandlers) locate(ctx context.Context, c *gin.Context, id int) string {
	return h.registry.Locate(ctx, inContext(c, c.Query("subject")), id)
}

// findByID returns the schema with the id in the path.
func (h schemaHandlers) findByID(ctx context.Context, c *gin.Context) (int, schemas.Schema, error) {
	id, err := strconv.Atoi(pathParam(c, "id"))
	if err != nil {
		return 0, schemas.Schema{}, schemas.Errorf(schemas.SchemaNotFound, "Schema %s not found", pathParam(c, "id"))
	}
	schema, err := h.registry.FindByID(ctx, id, h.locate(ctx, c, id))
	return id, schema, err
}

func (h schemaHandlers) getSchema(ctx context.Context, c *gin.Context) (any, error) {
	id, schema, err := h.findByID(ctx, c)
	if err != nil {
		return nil, err
	}

	subject := h.locate(ctx, c, id)
	schema.Text, err = h.registry.Format(ctx, subject, schema, c.Query("format"))
	answer := answerVersion(schemas.Version{Schema: schema})
	if isQueryTrue(c, "fetchMaxId") {
		answer.MaxID = h.registry.LastID(subject)
	}
	return answer, err
}

func (h schemaHandlers) getSchemaText(ctx context.Context, c *gin.Context) (any, error) {
	id, schema, err := h.findByID(ctx, c)
	if err != nil {
		return nil, err
	}
	text, err := h.registry.Format(ctx, h.locate(ctx, c, id), schema, c.Query("format"))
	return rawSchema(text), err
}

// usersOfID returns the versions that have the schema with the id in the path.
func (h schemaHandlers) usersOfID(ctx context.Context, c *gin.Context) ([]schemas.Version, error) {
	id, _, err := h.findByID(ctx, c)
	if err != nil {
		return nil, err
	}
	withDeleted, err := optionQuery(c, "deleted")
	if err != nil {
		return nil, err
	}
	versions, err := h.registry.VersionsWithID(ctx, id, h.locate(ctx, c, id), withDeleted)
	return readableVersions(c, versions), err
}

func (h schemaHandlers) getSubjectsOfSchema(ctx context.Context, c *gin.Context) (any, error) {
	versions, err := h.usersOfID(ctx, c)
	subjects := []string{}
	for _, v := range latestVersions(versions) {
		subjects = append(subjects, v.Subject)
	}
	if err != nil {
		return nil, err
	}
	return page(c, subjects)
}

type subjectVersion struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

func (h schemaHandlers) getVersionsOfSchema(ctx context.Context, c *gin.Context) (any, error) {
	versions, err := h.usersOfID(ctx, c)
	answer := []subjectVersion{}
	for _, v := range versions {
		answer = append(answer, subjectVersion{v.Subject, v.Version})
	}
	if err != nil {
		return nil, err
	}
	return page(c, answer)
}

func (h schemaHandlers) getSchemaByGUID(ctx context.Context, c *gin.Context) (any, error) {
	schema, err := h.registry.ByGUID(ctx, pathParam(c, "guid"))
	if err != nil {
		return nil, err
	}
	schema.Text, err = h.registry.Format(ctx, "", schema, c.Query("format"))
	return answerVersion(schemas.Version{Schema: schema, GUID: pathParam(c, "guid")}), err
}

type contextID struct {
	Context string `json:"context"`
	ID      int    `json:"id"`
}

func (h schemaHandlers) getIDsOfGUID(ctx context.Context, c *gin.Context) (any, error) {
	ids, err := h.registry.IDsOfGUID(ctx, pathParam(c, "guid"))
	answer := []contextID{}
	isVisible := h.contextFilter(ctx, c)
	for name, id := range ids {
		if isVisible(name) {
			answer = append(answer, contextID{name, id})
		}
	}
	return answer, err
}

func (h schemaHandlers) listSubjects(ctx context.Context, c *gin.Context) (any, error) {
	filter, err := subjectFilter(c)
	if err != nil {
		return nil, err
	}
	subjects, err := h.registry.Subjects(ctx, filter)
	if err != nil {
		return nil, err
	}
	return page(c, slices.DeleteFunc(subjects, func(subject string) bool { return !mayReadSubject(c, subject) }))
}

func (h schemaHandlers) lookUpSchema(ctx context.Context, c *gin.Context) (any, error) {
	_, schema, err := readSchema(c)
	if err != nil {
		return nil, err
	}
	var options registry.LookupOptions
	if options.Normalize, err = optionQuery(c, "normalize"); err != nil {
		return nil, err
	}
	if options.Deleted, err = optionQuery(c, "deleted"); err != nil {
		return nil, err
	}
	v, err := h.registry.FindSchema(ctx, h.registry.Locate(ctx, subjectParam(c), anyID), schema, options)
	return answerVersion(v), err
}

func (h schemaHandlers) deleteSubject(ctx context.Context, c *gin.Context) (any, error) {
	isPermanent, err := optionQuery(c, "permanent")
	if err != nil {
		return nil, err
	}
	return h.registry.DeleteSubject(ctx, subjectParam(c), isPermanent)
}

func (h schemaHandlers) listVersions(ctx context.Context, c *gin.Context) (any, error) {
	filter, err := subjectFilter(c)
	if err != nil {
		return nil, err
	}
	numbers, err := h.registry.VersionNumbers(ctx, subjectParam(c), filter)
	if err != nil {
		return nil, err
	}
	return page(c, numbers)
}

func (h schemaHandlers) registerSchema(ctx context.Context, c *gin.Context) (any, error) {
	request, schema, err := readSchema(c)
	if err != nil {
		return nil, err
	}
	normalize, err := optionQuery(c, "normalize")
	if err != nil {
		return nil, err
	}

	if err := h.checkRoom(ctx, c, schema, normalize); err != nil {
		return nil, err
	}

	v, err := h.registry.RegisterVersion(ctx, registry.Registration{
		Subject:         subjectParam(c),
		Schema:          schema,
		RegisterOptions: schemas.RegisterOptions{Normalize: normalize},
		ID:              max(request.ID, 0),
		Version:         max(request.Version, 0),
	})
	answer := answerVersion(v)
	answer.Subject = ""
	return answer, err
}

func (h schemaHandlers) listContexts(ctx context.Context, c *gin.Context) (any, error) {
	names, err := h.registry.Contexts(ctx)
	if err != nil {
		return nil, err
	}

	isVisible := h.contextFilter(ctx, c)
	names = slices.DeleteFunc(names, func(name string) bool {
		return !strings.HasPrefix(name, c.Query("contextPrefix")) || !isVisible(name)
	})
	return page(c, names)
}

func (h schemaHandlers) deleteContext(ctx context.Context, c *gin.Context) (any, error) {
	return nil, h.registry.DeleteContext(ctx, pathParam(c, "context"))
}

// versionParam returns the version in the path: a number, or "latest".
func versionParam(c *gin.Context) (int, error) {
	text := pathParam(c, "version")
	if strings.EqualFold(text, "latest") || text == "-1" {
		return schemas.Latest, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return 0, schemas.Errorf(schemas.InvalidVersion, "The specified version '%s' is not a valid version id. "+
			"Allowed values are between [1, 2^31-1] and the string \"latest\"", text)
	}
	return n, nil
}

func (h schemaHandlers) findVersion(ctx context.Context, c *gin.Context) (schemas.Version, error) {
	number, err := versionParam(c)
	if err != nil {
		return schemas.Version{}, err
	}
	withDeleted, err := optionQuery(c, "deleted")
	if err != nil {
		return schemas.Version{}, err
	}
	return h.registry.FindVersion(ctx, h.registry.Locate(ctx, subjectParam(c), anyID), number, withDeleted)
}

func (h schemaHandlers) getVersion(ctx context.Context, c *gin.Context) (any, error) {
	v, err := h.findVersion(ctx, c)
	if err != nil {
		return nil, err
	}
	v.Text, err = h.registry.Format(ctx, v.Subject, v.Schema, c.Query("format"))
	return answerVersion(v), err
}

func (h schemaHandlers) getVersionText(ctx context.Context, c *gin.Context) (any, error) {
	v, err := h.findVersion(ctx, c)
	if err != nil {
		return nil, err
	}
	text, err := h.registry.Format(ctx, v.Subject, v.Schema, c.Query("format"))
	return rawSchema(text), err
}

func (h schemaHandlers) getReferencedBy(ctx context.Context, c *gin.Context) (any, error) {
	number, err := versionParam(c)
	if err != nil {
		return nil, err
	}
	ids, err := h.registry.ReferencedBy(ctx, subjectParam(c), number)
	if err != nil {
		return nil, err
	}
	return page(c, slices.DeleteFunc(ids, func(id int) bool {
		isReadable, _ := h.isReadable(ctx, c, id, subjectParam(c)) // in doubt it is left out
		return !isReadable
	}))
}

func (h schemaHandlers) deleteVersion(ctx context.Context, c *gin.Context) (any, error) {
	number, err := versionParam(c)
	if err != nil {
		return nil, err
	}
	isPermanent, err := optionQuery(c, "permanent")
	if err != nil {
		return nil, err
	}
	return h.registry.DeleteVersion(ctx, subjectParam(c), number, isPermanent)
}

type compatibilityAnswer struct {
	IsCompatible bool     `json:"is_compatible"`
	Messages     []string `json:"messages,omitzero"`
}

// checkCompatibility answers whether a schema is compatible with a version, or with all to which the subject's level
// applies.
func (h schemaHandlers) checkCompatibility(ctx context.Context, c *gin.Context) (any, error) {
	_, schema, err := readSchema(c)
	if err != nil {
		return nil, err
	}
	normalize, err := optionQuery(c, "normalize")
	if err != nil {
		return nil, err
	}
	isVerbose, err := optionQuery(c, "verbose")
	if err != nil {
		return nil, err
	}
	var number *int
	if c.Param("version") != "" {
		n, err := versionParam(c)
		if err != nil {
			return nil, err
		}
		number = &n
	}

	problems, err := h.registry.CheckCompatibility(ctx, subjectParam(c), number, schema, normalize)
	if isVerbose && schemas.CodeOf(err) == schemas.InvalidSchema {
		problems, err = []string{err.Error()}, nil
	}
	answer := compatibilityAnswer{IsCompatible: len(problems) == 0}
	if isVerbose {
		answer.Messages = append([]string{}, problems...)
	}
	return answer, err
}

// levelAnswer and levelRequest have different names for the same value, as in Confluent's registry.
type levelAnswer struct {
	Level registry.Level `json:"compatibilityLevel"`
}

type levelRequest struct {
	Level string `json:"compatibility"`
}

// levelSettings is what clients send to change a level. Some send back what they have got.
type levelSettings struct {
	levelRequest
	Level string `json:"compatibilityLevel"`
}

func (h schemaHandlers) getLevel(ctx context.Context, c *gin.Context) (any, error) {
	orInherited, err := optionQuery(c, "defaultToGlobal")
	if err != nil {
		return nil, err
	}
	level, err := h.registry.Level(ctx, subjectParam(c), orInherited)
	return levelAnswer{level}, err
}

func (h schemaHandlers) putLevel(ctx context.Context, c *gin.Context) (any, error) {
	var request levelSettings
	if err := decodeBody(c, &request); err != nil {
		return nil, err
	}
	if err := checkRoomForSetting(ctx, h, c, h.registry.Level); err != nil {
		return nil, err
	}
	level, err := h.registry.SetLevel(ctx, subjectParam(c), cmp.Or(request.levelRequest.Level, request.Level))
	return levelRequest{string(level)}, err
}

func (h schemaHandlers) deleteLevel(ctx context.Context, c *gin.Context) (any, error) {
	level, err := h.registry.DeleteLevel(ctx, subjectParam(c))
	return levelAnswer{level}, err
}

type modeAnswer struct {
	Mode string `json:"mode"`
}

func (h schemaHandlers) getMode(ctx context.Context, c *gin.Context) (any, error) {
	orInherited, err := optionQuery(c, "defaultToGlobal")
	if err != nil {
		return nil, err
	}
	mode, err := h.registry.Mode(ctx, subjectParam(c), orInherited)
	return modeAnswer{string(mode)}, err
}

func (h schemaHandlers) putMode(ctx context.Context, c *gin.Context) (any, error) {
	isForced, err := optionQuery(c, "force")
	if err != nil {
		return nil, err
	}
	var request modeAnswer
	if err := decodeBody(c, &request); err != nil {
		return nil, err
	}
	if err := checkRoomForSetting(ctx, h, c, h.registry.Mode); err != nil {
		return nil, err
	}
	mode, err := h.registry.SetMode(ctx, subjectParam(c), request.Mode, isForced)
	return modeAnswer{string(mode)}, err
}

func (h schemaHandlers) deleteMode(ctx context.Context, c *gin.Context) (any, error) {
	mode, err := h.registry.DeleteMode(ctx, subjectParam(c))
	return modeAnswer{string(mode)}, err
}
