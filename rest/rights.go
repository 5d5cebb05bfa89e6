package rest

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/peer"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/deadletter"
)

// right is what a call needs.
type right struct {
	check    check
	change   string // the name of the call in the audit log; "": it changes nothing
	isPublic bool   // it needs no login

	// hasEvents marks a body that is passed on byte for byte, in any content type. A user's rate of bytes does not apply.
	hasEvents bool
}

// check returns the answer to a caller who may not make a call, or nil.
type check func(*guardedCall) error

// How a worker says that a connector does not exist. One that the caller may not see gets the same answer.
const (
	notFound         = "Connector %s not found"
	noStatus         = "No status found for connector %s"
	unknownToChange  = "Unknown connector %s"
	unknownToRestart = "Unknown connector: %s"
)

// rights has a row for each call. A call without one is refused. The worker checks the rights on plugin classes and secrets
// itself, since only it understands a configuration.
var rights = map[string]right{
	"GET /":             {check: anybody, isPublic: true},
	"GET /health":       {check: anybody, isPublic: true},
	"GET /health/ready": {check: anybody, isPublic: true},
	"GET /health/live":  {check: anybody, isPublic: true},
	"GET /openapi.json": {check: anybody},
	"GET /metrics":      {check: onCluster(access.Describe)},

	"GET /ui":                {check: anybody, isPublic: true},
	"GET /ui/*file":          {check: anybody, isPublic: true},
	"GET /api/v1/session":    {check: anybody, isPublic: true},
	"POST /api/v1/session":   {check: anybody},
	"DELETE /api/v1/session": {check: anybody, isPublic: true},

	"GET /api/v1/overview":         {check: filtered},
	"GET /api/v1/connectors":       {check: filtered},
	"GET /api/v1/series":           {check: filtered},
	"GET /api/v1/connectors/:name": {check: onConnector(access.Describe, notFound)},
	"GET /api/v1/node":             {check: onCluster(access.Describe)},
	"GET /api/v1/workers":          {check: onCluster(access.Describe)},
	"GET /api/v1/plugins":          {check: mayDescribePlugin},

	"GET /api/v1/topics":                  {check: filtered},
	"GET /api/v1/topics/:topic":           {check: onNamed(access.Describe, access.Topic)},
	"POST /api/v1/topics/:topic/search":   {check: onNamed(access.Read, access.Topic)},
	"POST /api/v1/topics/:topic":          {check: mayChangeTopic, change: "create-topic"},
	"PATCH /api/v1/topics/:topic":         {check: mayChangeTopic, change: "alter-topic"},
	"DELETE /api/v1/topics/:topic":        {check: onNamed(access.Delete, access.Topic), change: "delete-topic"},
	"GET /api/v1/groups":                  {check: filtered},
	"GET /api/v1/groups/:group":           {check: onNamed(access.Describe, access.Group)},
	"PATCH /api/v1/groups/:group/offsets": {check: onNamed(access.Read, access.Group), change: "reset-group"},
	"DELETE /api/v1/groups/:group":        {check: onNamed(access.Delete, access.Group), change: "delete-group"},

	"GET /api/v1/groups/:group/dlq":          {check: onNamed(access.Describe, access.Group)},
	"POST /api/v1/groups/:group/dlq/replay":  {check: mayChangeGroupLetters, change: "replay"},
	"POST /api/v1/groups/:group/dlq/discard": {check: mayChangeGroupLetters, change: "discard"},

	"GET /api/v1/parked":                                     {check: filtered},
	"GET /api/v1/topics/:topic/messages":                     {check: onNamed(access.Read, access.Topic)},
	"GET /api/v1/topics/:topic/messages/:location":           {check: onNamed(access.Read, access.Topic)},
	"POST /api/v1/topics/:topic/messages/:location/commit":   {check: onNamed(access.Write, access.Topic), change: "commit-message"},
	"POST /api/v1/topics/:topic/messages/:location/rollback": {check: onNamed(access.Write, access.Topic), change: "rollback-message"},
	"POST /api/v1/topics/:topic/messages/:location/recall":   {check: onNamed(access.Write, access.Topic), change: "recall-message"},

	"GET /api/v1/requests":                    {check: filtered},
	"GET /api/v1/requests/:request":           {check: filtered},
	"POST /api/v1/requests":                   {check: maySubmitRequest, change: "submit-request"},
	"POST /api/v1/requests/:request/approve":  {check: mayDecideRequest(api.RequestApproving), change: "approve-request"},
	"POST /api/v1/requests/:request/reject":   {check: mayDecideRequest(api.RequestRejected), change: "reject-request"},
	"POST /api/v1/requests/:request/withdraw": {check: mayDecideRequest(api.RequestWithdrawn), change: "withdraw-request"},

	"GET /api/v1/mqtt/sessions":            {check: onCluster(access.Describe)},
	"GET /api/v1/mqtt/session":             {check: onCluster(access.Describe)},
	"DELETE /api/v1/mqtt/session":          {check: onCluster(access.Alter), change: "delete-mqtt-session"},
	"POST /api/v1/mqtt/session/disconnect": {check: onCluster(access.Alter), change: "disconnect-mqtt-session"},

	"GET /metrics/kafka-connect":        {check: onCluster(access.Describe)},
	"GET /api/v1/alerts":                {check: filtered},
	"PUT /api/v1/alerts/:id/silence":    {check: maySilence, change: "silence-alert"},
	"DELETE /api/v1/alerts/:id/silence": {check: maySilence, change: "end-silence"},

	"GET /admin/loggers":         {check: onCluster(access.Describe)},
	"GET /admin/loggers/:logger": {check: onCluster(access.Describe)},
	"PUT /admin/loggers/:logger": {check: onCluster(access.AlterConfigs), change: "set-log-level"},

	"GET /connectors":                            {check: filtered},
	"GET /connectors/:name/topics":               {check: filtered},
	"GET /connectors/:name":                      {check: onConnector(access.Describe, notFound)},
	"GET /connectors/:name/config":               {check: onConnector(access.Describe, notFound)},
	"GET /connectors/:name/status":               {check: onConnector(access.Describe, noStatus)},
	"GET /connectors/:name/tasks":                {check: onConnector(access.Describe, notFound)},
	"GET /connectors/:name/tasks/:task/status":   {check: onConnector(access.Describe, noStatus)},
	"GET /connectors/:name/tasks-config":         {check: onConnector(access.DescribeConfigs, notFound)},
	"GET /connectors/:name/offsets":              {check: onConnector(access.DescribeConfigs, notFound)},
	"POST /connectors":                           {check: mayCreate, change: "create"},
	"PUT /connectors/:name/config":               {check: mayPutConfig, change: "put-config"},
	"PATCH /connectors/:name/config":             {check: mayPatchConfig, change: "patch-config"},
	"DELETE /connectors/:name":                   {check: mayDelete, change: "delete"},
	"PUT /connectors/:name/pause":                {check: onConnector(access.Alter, unknownToChange), change: "pause"},
	"PUT /connectors/:name/resume":               {check: onConnector(access.Alter, unknownToChange), change: "resume"},
	"PUT /connectors/:name/stop":                 {check: onConnector(access.Alter, unknownToChange), change: "stop"},
	"POST /connectors/:name/restart":             {check: onConnector(access.Alter, unknownToRestart), change: "restart"},
	"POST /connectors/:name/tasks/:task/restart": {check: onConnector(access.Alter, unknownToRestart), change: "restart-task"},
	"PUT /connectors/:name/topics/reset":         {check: onConnector(access.Alter, notFound), change: "reset-topics"},
	"POST /connectors/:name/signals":             {check: onConnector(access.Alter, notFound), change: "signal"},
	"PATCH /connectors/:name/offsets":            {check: mayEditOffsets, change: "alter-offsets"},
	"DELETE /connectors/:name/offsets":           {check: mayEditOffsets, change: "reset-offsets"},

	// These are the calls of RocketMQ Connect.
	"POST /connectors/:name":      {check: mayCreateFlat, change: "create"},
	"POST /connectors/:name/stop": {check: onConnector(access.Alter, unknownToChange), change: "stop"},

	// Kafka Connect's workers make these without a login.
	"POST /connectors/:name/tasks": {check: isSignedByWorker, change: "put-tasks", isPublic: true},
	"PUT /connectors/:name/fence":  {check: isSignedByWorker, change: "fence-tasks", isPublic: true},

	"PATCH /api/v1/connectors/:name/offsets":           {check: mayEditOffsets, change: "alter-offsets"},
	"DELETE /api/v1/connectors/:name/offsets":          {check: mayEditOffsets, change: "reset-offsets"},
	"GET /api/v1/connectors/:name/dlq":                 {check: onDeadLetters(access.Describe)},
	"GET /api/v1/connectors/:name/dlq/records/:id":     {check: onDeadLetters(access.Describe)},
	"POST /api/v1/connectors/:name/dlq/replay":         {check: mayReplay, change: "replay"},
	"POST /api/v1/connectors/:name/dlq/discard":        {check: onDeadLetters(access.Alter), change: "discard"},
	"DELETE /api/v1/connectors/:name/warnings":         {check: onConnector(access.Alter, noStatus), change: "acknowledge-warnings"},
	"DELETE /api/v1/connectors/:name/conditions/:code": {check: onConnector(access.Alter, noStatus), change: "acknowledge-warnings"},
	"POST /api/v1/connectors/:name/resync":             {check: onConnector(access.Alter, notFound), change: "resync"}, // the worker checks the source
	"GET /api/v1/connectors/:name/reload":              {check: onConnector(access.Describe, noReload)},
	"POST /api/v1/connectors/:name/reload":             {check: mayReload, change: "reload"},
	"DELETE /api/v1/connectors/:name/reload":           {check: onConnector(access.AlterConfigs, noReload), change: "cancel-reload"},
	"GET /api/v1/logs":                                 {check: mayReadLogs},

	"GET /api/v1/table-events":        {check: filtered},
	"GET /pipelines":                  {check: filtered},
	"POST /pipelines":                 {check: mayApplyPipeline, change: "create-pipeline"},
	"PUT /pipelines/:name":            {check: mayApplyPipeline, change: "apply-pipeline"},
	"GET /pipelines/:name":            {check: onPipeline(access.Describe)},
	"GET /pipelines/:name/status":     {check: onPipeline(access.Describe)},
	"GET /pipelines/:name/tables":     {check: onPipeline(access.Describe)},
	"GET /pipelines/:name/series":     {check: onPipeline(access.Describe)},
	"DELETE /pipelines/:name":         {check: onPipeline(access.Delete), change: "delete-pipeline"},
	"POST /pipelines/:name/pause":     {check: onPipeline(access.Alter), change: "pause-pipeline"},
	"POST /pipelines/:name/approve":   {check: onPipeline(access.AlterConfigs), change: "approve-columns"},
	"POST /pipelines/:name/resume":    {check: onPipeline(access.Alter), change: "resume-pipeline"},
	"POST /pipelines/:name/resync":    {check: onPipeline(access.Alter), change: "resync-pipeline"},
	"POST /pipelines/:name/barrier":   {check: onPipeline(access.Alter), change: "barrier"},
	"POST /pipelines/:name/cutover":   {check: onPipeline(access.Delete), change: "cut-over-pipeline"},
	"GET /pipelines/:name/cutover":    {check: onPipeline(access.Describe)},
	"DELETE /pipelines/:name/cutover": {check: onPipeline(access.Delete), change: "cancel-cutover"},
	"GET /pipelines/:name/preview":    {check: onPipeline(access.AlterConfigs)},
	"POST /pipelines/:name/preview":   {check: mayApplyPipeline, change: "preview-pipeline"},
	"POST /pipelines/:name/plan":      {check: mayApplyPipeline, change: "plan-pipeline"},
	"POST /pipelines/:name/loads":     {check: isSignedByWorker, isPublic: true}, // many a second, so it is not audited
	"POST /pipelines/:name/verify":    {check: onPipeline(access.Alter), change: "verify-pipeline"},
	"GET /pipelines/:name/verify":     {check: onPipeline(access.Describe)},
	"DELETE /pipelines/:name/verify":  {check: onPipeline(access.Alter), change: "cancel-verification"},
	"POST /pipelines/:name/tag":       {check: onPipeline(access.Alter), change: "tag-pipeline"},
	"POST /pipelines/:name/forget":    {check: mayForget, change: "forget-keys"},
	"POST /pipelines/:name/expire":    {check: onPipeline(access.Alter), change: "expire-rows"},
	"GET /pipelines/:name/jobs/:id":   {check: onPipeline(access.Describe)},

	"GET /buses":                         {check: filtered},
	"GET /buses/:bus":                    {check: onBus(access.Describe)},
	"PUT /buses/:bus":                    {check: mayPutBus, change: "put-bus"},
	"DELETE /buses/:bus":                 {check: onBus(access.Delete), change: "delete-bus"},
	"POST /buses/:bus/events":            {check: onBus(access.Write), hasEvents: true},
	"POST /buses/:bus/webhooks/:webhook": {check: anybody, isPublic: true, hasEvents: true}, // the worker verifies it
	"POST /buses/:bus/test":              {check: onBus(access.Describe)},
	"GET /buses/:bus/types":              {check: onBus(access.Describe)},
	"GET /buses/:bus/trace":              {check: onBus(access.Read)},
	"GET /buses/:bus/dlq":                {check: onBus(access.Read)},
	"GET /buses/:bus/rules":              {check: onBus(access.Describe)},
	"PATCH /buses/:bus/rules":            {check: onBus(access.Alter, access.Read), change: "put-bus-rules"},
	"GET /buses/:bus/rules/:rule":        {check: onBus(access.Describe)},
	"PUT /buses/:bus/rules/:rule":        {check: onBus(access.Alter, access.Read), change: "put-bus-rule"},
	"DELETE /buses/:bus/rules/:rule":     {check: onBus(access.Alter), change: "delete-bus-rule"},
	"GET /buses/:bus/replays":            {check: onBus(access.Describe)},
	"POST /buses/:bus/replays":           {check: onBus(access.Alter, access.Read), change: "start-bus-replay"},
	"DELETE /buses/:bus/replays/:replay": {check: onBus(access.Alter), change: "delete-bus-replay"},

	"GET /connector-plugins":                        {check: onCluster(access.Describe)},
	"GET /connector-plugins/:class/config":          {check: mayDescribePlugin},
	"PUT /connector-plugins/:class/config/validate": {check: mayValidate},

	"POST /api/v1/broker/backup":   {check: mayBackUp, change: "backup"},
	"GET /api/v1/broker/backup":    {check: mayBackUp},
	"DELETE /api/v1/broker/backup": {check: mayBackUp, change: "cancel-backup"},

	// The store audits its changes itself.
	"GET /api/v1/access/users":                     {check: onCluster(access.Describe)},
	"GET /api/v1/access/users/:user":               {check: onCluster(access.Describe)},
	"POST /api/v1/access/users":                    {check: onCluster(access.Alter)},
	"PATCH /api/v1/access/users/:user":             {check: onCluster(access.Alter)},
	"DELETE /api/v1/access/users/:user":            {check: onCluster(access.Alter)},
	"POST /api/v1/access/users/:user/access-key":   {check: onCluster(access.Alter)},
	"DELETE /api/v1/access/users/:user/access-key": {check: onCluster(access.Alter)},
	"GET /api/v1/access/rules":                     {check: onCluster(access.Describe)},
	"PATCH /api/v1/access/rules":                   {check: onCluster(access.Alter)},
	"POST /api/v1/access/test":                     {check: onCluster(access.Describe)},
	"GET /api/v1/access/export":                    {check: onCluster(access.Describe)},
	"POST /api/v1/access/import":                   {check: onCluster(access.Alter)},
	"GET /api/v1/access/lint":                      {check: onCluster(access.Describe)},
	"GET /api/v1/access/audit":                     {check: onCluster(access.Alter)}, // it reads all files of the log
	"GET /api/v1/access/audit/events":              {check: onCluster(access.Alter)},

	// The schema registry. A row also holds for the same path below /contexts/:context.
	"GET /v1/metadata/version":      {check: anybody},
	"GET /v1/metadata/id":           {check: anybody},
	"GET /schemas/types":            {check: anybody},
	"GET /contexts":                 {check: filtered},
	"GET /schemas":                  {check: filtered},
	"GET /subjects":                 {check: filtered},
	"GET /schemas/ids/:id":          {check: mayReadSchemaID},
	"GET /schemas/ids/:id/schema":   {check: mayReadSchemaID},
	"GET /schemas/ids/:id/subjects": {check: mayReadSchemaID},
	"GET /schemas/ids/:id/versions": {check: mayReadSchemaID},
	"GET /schemas/guids/:guid":      {check: mayReadSchemaGUID},
	"GET /schemas/guids/:guid/ids":  {check: mayReadSchemaGUID},
	"DELETE /contexts/:context":     {check: onCluster(access.AlterConfigs), change: "delete-context"},

	"GET /subjects/:subject/versions":                         {check: onSubject(access.Read)},
	"GET /subjects/:subject/versions/:version":                {check: onSubject(access.Read)},
	"GET /subjects/:subject/versions/:version/schema":         {check: onSubject(access.Read)},
	"GET /subjects/:subject/versions/:version/referencedby":   {check: onSubject(access.Read)},
	"POST /subjects/:subject":                                 {check: mayCompareSchema},
	"POST /compatibility/subjects/:subject/versions":          {check: mayCompareSchema},
	"POST /compatibility/subjects/:subject/versions/:version": {check: mayCompareSchema},
	"POST /subjects/:subject/versions":                        {check: mayRegisterSchema, change: "register-schema"},
	"DELETE /subjects/:subject":                               {check: onSubject(access.Delete), change: "delete-subject"},
	"DELETE /subjects/:subject/versions/:version":             {check: onSubject(access.Delete), change: "delete-version"},

	"GET /config":             {check: onCluster(access.Describe)},
	"PUT /config":             {check: onCluster(access.AlterConfigs), change: "set-compatibility"},
	"DELETE /config":          {check: onCluster(access.AlterConfigs), change: "delete-compatibility"},
	"GET /config/:subject":    {check: onSettings(access.Read, access.Describe)},
	"PUT /config/:subject":    {check: onSettings(access.Write, access.AlterConfigs), change: "set-compatibility"},
	"DELETE /config/:subject": {check: onSettings(access.Write, access.AlterConfigs), change: "delete-compatibility"},
	"GET /mode":               {check: onCluster(access.Describe)},
	"PUT /mode":               {check: onCluster(access.AlterConfigs), change: "set-mode"},
	"DELETE /mode":            {check: onCluster(access.AlterConfigs), change: "delete-mode"},
	"GET /mode/:subject":      {check: onSettings(access.Read, access.Describe)},
	"PUT /mode/:subject":      {check: maySetMode, change: "set-mode"},
	"DELETE /mode/:subject":   {check: onSettings(access.Write, access.AlterConfigs), change: "delete-mode"},
}

const noReload = "No reload of connector %s is under way"

// rowOf returns the key of a route in rights.
func rowOf(method, route string) string {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	if rest, isInContext := strings.CutPrefix(route, "/contexts/:context/"); isInContext {
		route = "/" + rest
	}
	return method + " " + route
}

// rightOf returns what a route needs. route is "" for a call that has no handler.
func rightOf(method, route string) right {
	if r, exists := rights[rowOf(method, route)]; exists {
		return r
	}
	if route == "" {
		return right{check: anybody}
	}
	return right{check: func(*guardedCall) error { return errors.New("this request has no row in the table of permissions") }}
}

func anybody(*guardedCall) error { return nil }

// filtered is for calls whose handlers leave out what the caller may not see.
func filtered(*guardedCall) error { return nil }

func onCluster(op access.Operation) check {
	return func(g *guardedCall) error {
		g.resource = "cluster:" + access.ClusterName
		return g.require(op, access.Cluster, access.ClusterName)
	}
}

// onNamed needs an operation on the topic or the group in the path, whose parameter has the name of the type.
func onNamed(op access.Operation, t access.ResourceType) check {
	return func(g *guardedCall) error {
		name := pathParam(g.c, t.String())
		g.resource = t.String() + ":" + name
		return g.require(op, t, name)
	}
}

// mayChangeTopic also needs the right to alter the cluster. The worker makes the change in its own name, so a broker
// could not apply its limits for other users.
func mayChangeTopic(g *guardedCall) error {
	if err := g.require(access.Alter, access.Cluster, access.ClusterName); err != nil {
		return err
	}
	var change api.TopicChange
	if err := g.decode(&change); err != nil {
		return err
	}

	op := access.AlterConfigs
	if g.c.Request.Method == http.MethodPost {
		op = access.Create
	} else if change.Partitions != 0 {
		op = access.Alter
	}
	return onNamed(op, access.Topic)(g)
}

// onConnector needs an operation on the connector in the path. missing is the message for one that does not exist.
func onConnector(op access.Operation, missing string) check {
	return func(g *guardedCall) error { return g.requireOnConnector(op, pathParam(g.c, "name"), missing) }
}

func (g *guardedCall) requireOnConnector(op access.Operation, name, missing string) error {
	g.resource = g.resourceOf(name)
	err := g.require(op, access.Connector, g.aclNameOf(name))
	if err != nil && !maySee(g.session, g.aclNameOf(name)) {
		return api.Errorf(http.StatusNotFound, missing, name)
	}
	return err
}

func maySee(session *access.Session, connector string) bool {
	return session.IsAllowed(access.Describe, access.Connector, connector)
}

// currentConfig returns the configuration of a connector as the group has it now, or nil if there is no such connector.
func (g *guardedCall) currentConfig(name string) (map[string]string, error) {
	if err := checkReady(g.c, g.server.worker); err != nil {
		return nil, err
	}
	ctx, cancel := requestContext(g.c)
	defer cancel()
	if err := g.server.worker.CatchUp(ctx); err != nil {
		return nil, err
	}

	info, err := g.server.services.connectorsOf(g.c).Info(ctx, name)
	if errs.KindOf(err) == errs.NotFound {
		return nil, nil
	}
	return info.Config, err
}

func mayCreate(g *guardedCall) error {
	var request api.CreateRequest
	if err := g.decode(&request); err != nil {
		return err
	}
	return g.requireToCreate(request)
}

func (g *guardedCall) requireToCreate(request api.CreateRequest) error {
	name, config := request.Stored()
	if err := g.require(access.Create, access.Connector, g.aclNameOf(name)); err != nil {
		return err
	}

	existing, err := g.currentConfig(name)
	if err != nil {
		return err
	}
	if existing != nil && !maySee(g.session, g.aclNameOf(name)) {
		return g.require(access.Describe, access.Connector, g.aclNameOf(name))
	}
	g.noteConfigs(name, nil, config)
	return nil
}

func mayPutConfig(g *guardedCall) error {
	name := pathParam(g.c, "name")
	aclName := g.aclNameOf(name)
	if !g.session.IsAllowed(access.AlterConfigs, access.Connector, aclName) && !maySee(g.session, aclName) {
		if err := g.require(access.Create, access.Connector, aclName); err != nil {
			return err // whether it exists or not
		}
	}

	before, err := g.currentConfig(name)
	if err != nil {
		return err
	}
	op := access.AlterConfigs
	if before == nil {
		op = access.Create
	}
	if err := g.require(op, access.Connector, aclName); err != nil {
		return err
	}

	var after api.Config
	if err := g.decode(&after); err != nil {
		return err
	}
	g.noteConfigs(name, before, after)
	return nil
}

func mayPatchConfig(g *guardedCall) error {
	name := pathParam(g.c, "name")
	if err := g.requireOnConnector(access.AlterConfigs, name, notFound); err != nil {
		return err
	}

	var patch api.Patch
	if err := g.decode(&patch); err != nil {
		return err
	}
	before, err := g.currentConfig(name)
	g.noteConfigs(name, before, patched(before, patch))
	return err
}

func mayDelete(g *guardedCall) error {
	name := pathParam(g.c, "name")
	if err := g.requireOnConnector(access.Delete, name, notFound); err != nil {
		return err
	}

	before, err := g.currentConfig(name)
	g.noteConfigs(name, before, nil)
	return err
}

func mayEditOffsets(g *guardedCall) error {
	name := pathParam(g.c, "name")
	if err := g.requireOnConnector(access.AlterConfigs, name, notFound); err != nil || !isQueryTrue(g.c, "stop") {
		return err
	}
	return g.require(access.Alter, access.Connector, g.aclNameOf(name))
}

// onDeadLetters needs an operation on the connector, and the right to read its dead letter topic.
func onDeadLetters(op access.Operation) check {
	return func(g *guardedCall) error {
		name := pathParam(g.c, "name")
		if err := g.requireOnConnector(op, name, notFound); err != nil || g.session.IsSuper() {
			return err
		}

		config, err := g.currentConfig(name)
		topic := deadletter.TopicOf(config)
		switch {
		case err != nil || topic == "": // the handler says that there is no such connector or topic
			return err
		case strings.Contains(topic, "${"):
			return api.Errorf(http.StatusForbidden,
				"The dead letter topic of connector %s is named by a reference, so only a super user may read it here", name)
		}
		return g.require(access.Read, access.Topic, topic)
	}
}

// mayReplay also needs the right to write the topics to which the dead letters would go. A dry run finds them.
func mayReplay(g *guardedCall) error {
	if err := onDeadLetters(access.Alter)(g); err != nil || g.session.IsSuper() {
		return err
	}

	request, err := parseReplayRequest(g.c)
	g.rewind()
	if err != nil {
		return err
	}
	if request.Topic != "" {
		return g.require(access.Write, access.Topic, request.Topic)
	}

	ctx, cancel := requestContext(g.c)
	defer cancel()
	request.DryRun = true
	result, err := g.server.worker.Replay(ctx, pathParam(g.c, "name"), request)
	for _, outcome := range result.Items {
		if err == nil && outcome.Topic != "" {
			err = g.require(access.Write, access.Topic, outcome.Topic)
		}
	}
	return err
}

// mayReload also needs the right to send a signal to the source, if that is to take a snapshot.
func mayReload(g *guardedCall) error {
	if err := g.requireOnConnector(access.AlterConfigs, pathParam(g.c, "name"), notFound); err != nil {
		return err
	}

	var request api.ReloadRequest
	if err := g.decode(&request); err != nil || request.FromSnapshot == "" {
		return err
	}
	if request.FromSnapshot == api.AutoSource {
		return nil // the worker checks the right on the source that it finds
	}
	return g.require(access.Alter, access.Connector, request.FromSnapshot)
}

func mayReadLogs(g *guardedCall) error {
	query, err := parseLogQuery(g.c)
	if err != nil {
		return err
	}
	return g.requireOnConnector(access.Describe, query.Connector, notFound)
}

// mayDescribePlugin lets those see the keys of classes who may use some class. A class has several names, which only the worker
// knows.
func mayDescribePlugin(g *guardedCall) error {
	mayDescribeAll := g.session.IsAllowed(access.Describe, access.Cluster, access.ClusterName)
	if mayDescribeAll || g.session.IsAllowedAny(access.Describe, access.Plugin) {
		return nil
	}

	// The refusal names the smaller of the two rights, since an administrator will grant the one that it names.
	return g.require(access.Describe, access.Plugin, cmp.Or(pathParam(g.c, "class"), access.Any))
}

// mayValidate needs the right to store the configuration, since a validation connects to the servers that it names.
func mayValidate(g *guardedCall) error {
	var config api.Config
	if err := g.decode(&config); err != nil {
		return err
	}

	name := strings.TrimSpace(config["name"])
	mayCreateSome := name == "" && g.session.IsAllowedAny(access.Create, access.Connector)
	if mayCreateSome || g.session.IsAllowed(access.AlterConfigs, access.Connector, g.aclNameOf(name)) {
		return nil
	}
	return g.require(access.Create, access.Connector, g.aclNameOf(name))
}

// isSignedByWorker needs Kafka Connect's signature, and a worker as the caller. That signature alone covers only the body, so
// an eavesdropper could send it again, also for another connector. [peer.ForwardedHeader] holds for one call only.
func isSignedByWorker(g *guardedCall) error {
	if err := checkReady(g.c, g.server.worker); err != nil {
		return err
	}
	signer := g.server.worker.Signer()
	if err := signer.Verify(signer.Key, peer.NewSignedBody(g.c.Request.Header, g.body)); err != nil {
		return g.refuseWorker(err)
	}
	if !g.session.IsLocal() {
		return g.refuseWorker(api.Errorf(http.StatusForbidden, "This request is for workers alone, and needs the header %s",
			peer.ForwardedHeader))
	}

	g.noteConfigs(pathParam(g.c, "name"), nil, nil) // the tasks follow from a configuration that is in the log
	return nil
}
