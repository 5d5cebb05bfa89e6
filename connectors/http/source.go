package http

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/httpclient"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/internal/format/textfile"
)

// The codes of conditions.
const (
	codePollFailed     = "poll-failed"
	codePollIncomplete = "poll-incomplete"
)

// SourceConfig is the configuration of the source.
type SourceConfig struct {
	Manifest      string `connect:"manifest,default=,importance=high,selects" doc:"The manifest, as YAML."`
	ManifestFile  string `connect:"manifest.file,default=,format=path,selects" doc:"A file with the manifest, in its place. It is read when a task starts."`
	ResponseBytes int    `connect:"http.response.max.bytes,default=8388608,min=1,max=1073741824" doc:"Most bytes of a page, after decompression."`

	Connection

	Task  int `connect:"task.id,default=0,internal" doc:"Number of the task."`
	Tasks int `connect:"task.count,default=1,min=1,internal" doc:"Number of tasks, which share the streams."`
}

// Source is the connector http-source.
var Source = connectapi.Source[SourceConfig]{
	Info: connectapi.Info{
		Name:         "http-source",
		Version:      Version,
		Doc:          "Polls JSON APIs that a manifest describes, with paging and a cursor.",
		Capabilities: &connectapi.Capabilities{},
	},
	Validate: validateSource,
	Tasks:    divideStreams,
	Open:     openSource,
}

func (c SourceConfig) streams() (specs []*streamSpec, err error) {
	if (c.Manifest == "") == (c.ManifestFile == "") {
		return nil, connectapi.ConfigErrorf("manifest", "set either manifest or manifest.file")
	}
	headers, err := c.headers()
	if err != nil {
		return nil, err
	}

	key, text := "manifest", []byte(c.Raw["manifest"]) // with the indentation of its first line
	if c.ManifestFile != "" {
		key = "manifest.file"
		text, err = textfile.ReadFile(c.ManifestFile)
	}
	if err == nil {
		specs, err = parseManifest(text, headers)
	}
	if err != nil {
		return nil, connectapi.ConfigErrorf(key, "reading the manifest: %w", err)
	}
	return specs, nil
}

func validateSource(_ context.Context, cfg SourceConfig) error {
	_, manifestErr := cfg.streams()
	_, clientErr := cfg.newClient()
	waits := idlekeys.RetryTimeout(cfg.Raw, "here: a stream waits for its server without a limit, while the others go on")
	return errors.Join(manifestErr, clientErr, idlekeys.Warnings[SourceConfig](cfg.Raw, append(cfg.idleKeys(), waits)))
}

func divideStreams(_ context.Context, cfg SourceConfig, maxTasks int) (tasks []SourceConfig, _ error) {
	specs, err := cfg.streams()
	cfg.Tasks = min(len(specs), maxTasks)
	for cfg.Task = range cfg.Tasks {
		tasks = append(tasks, cfg)
	}
	return tasks, err
}

// poller is a task of the source. It requests one page at a time, of the stream that has been due for longest.
type poller struct {
	client  *client
	status  *connectapi.Status
	streams []*stream
}

func openSource(_ context.Context, cfg SourceConfig, host connectapi.SourceContext) (connectapi.SourceTask, error) {
	specs, manifestErr := cfg.streams()
	client, clientErr := cfg.newClient()
	if err := errors.Join(manifestErr, clientErr); err != nil {
		return nil, err
	}
	client.http.MaxBodyBytes = cfg.ResponseBytes

	p := &poller{client: client, status: connectapi.NewStatus(host)}
	for i := cfg.Task; i < len(specs); i += cfg.Tasks {
		p.streams = append(p.streams, newStream(specs[i], host, cfg.newBackoff()))
	}
	if len(p.streams) == 0 {
		return nil, connectapi.ConfigErrorf("manifest.file", "the file has fewer streams than before: restart the connector")
	}
	return p, nil
}

// Read implements [connectapi.SourceTask].
func (p *poller) Read(ctx context.Context, b *connectapi.Batch) error {
	s := slices.MinFunc(p.streams, func(a, b *stream) int { return a.dueAt.Compare(b.dueAt) })
	if pause := time.Until(s.dueAt); pause > 0 && backoff.Sleep(ctx, pause) != nil {
		return ctx.Err()
	}

	subject := connectapi.Subject{Topic: s.Topic, Table: s.Name}
	err := s.readPage(ctx, p.client, b)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil:
		s.backoff.Reset()
		p.status.Clear(codePollFailed, subject)
		p.showDoubts(s, subject)
		return nil
	case errors.Is(err, errEndlessPaging): // another poll would send the same pages again
		return connectapi.DataError(fmt.Errorf("polling stream %s: %w", s.Name, err))
	case errors.Is(err, httpclient.ErrTooLarge):
		err = fmt.Errorf("%w: ask for smaller pages, or raise http.response.max.bytes", err)
	}

	failure, severity := connectapi.AsError(err), connectapi.SeverityWarning
	pause := cmp.Or(failure.RetryAfter, s.backoff.Next())
	if failure.Kind != connectapi.Transient { // the next poll begins at the first page, as a token may have expired
		s.poll, severity, pause = nil, connectapi.SeverityError, max(pause, s.Interval)
	}
	s.dueAt = time.Now().Add(pause)

	message := fmt.Sprintf("polling stream %s: %v. It is tried again", s.Name, err)
	p.status.Set(connectapi.Condition{Code: codePollFailed, Subject: subject, Severity: severity, Message: message})
	return nil
}

func (p *poller) showDoubts(s *stream, subject connectapi.Subject) {
	if s.doubts.warning == "" {
		p.status.Clear(codePollIncomplete, subject)
		return
	}

	message := fmt.Sprintf("polling stream %s: %s", s.Name, s.doubts.warning)
	p.status.Set(connectapi.Condition{
		Code: codePollIncomplete, Subject: subject, Severity: connectapi.SeverityWarning, Message: message,
	})
}

// Close implements [connectapi.SourceTask].
func (p *poller) Close(context.Context) error {
	p.client.transport.CloseIdleConnections()
	return nil
}
