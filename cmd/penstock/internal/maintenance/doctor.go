package maintenance

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/cmd/penstock/internal/connectors"
	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/cmd/penstock/internal/pipelineclient"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
)

// Limits beyond which the doctor warns.
const (
	maxClockSkew       = 5 * time.Second
	minCertificateLife = 14 * 24 * time.Hour
	minOpenFilesLimit  = 4096
	maxUsedShare       = 0.9 // of open files, memory, disk space and inodes
)

// doctor checks an installation, and changes nothing.
type doctor struct {
	*session
	ofPipelines                           map[string]bool // the connectors whose problems are reported with their pipelines
	configTopic, offsetTopic, statusTopic string
	hasTopicNames                         bool // the user has given one of them

	server     api.ServerInfo
	connectors map[string]api.Expanded
	findings   []connectors.Finding
}

func (s *session) doctorCommand() *cobra.Command {
	command := &cobra.Command{Use: "doctor", Short: "Look for problems; exit with 1 if there is one", Args: cobra.NoArgs}
	command.Long = `Checks a running worker, its pipelines, its connectors and its brokers, and says what to do about each problem.
With --data-dir it checks the disk of that folder instead, and needs no server. It changes nothing.`

	d := &doctor{session: s}
	flags := command.Flags()
	dataDir := flags.String("data-dir", "", "check the disk of this folder, instead of a running server")
	flags.StringVar(&d.configTopic, "config-topic", "connect-configs", "config.storage.topic of the workers")
	flags.StringVar(&d.offsetTopic, "offset-topic", "connect-offsets", "offset.storage.topic of the workers")
	flags.StringVar(&d.statusTopic, "status-topic", "connect-status", "status.storage.topic of the workers")
	s.AddBrokerFlags(command)

	s.Remote(command, func(ctx context.Context, _ []string) error {
		d.hasTopicNames = slices.ContainsFunc([]string{"config-topic", "offset-topic", "status-topic"}, flags.Changed)
		if *dataDir != "" {
			d.checkDisk(ctx, *dataDir)
		} else {
			d.checkWorker(ctx)
			d.checkBrokers(ctx)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return s.PrintFindings(d.findings)
	})
	for _, name := range []string{"url", "context", "bootstrap-servers", "config-topic", "offset-topic", "status-topic"} {
		command.MarkFlagsMutuallyExclusive("data-dir", name)
	}
	return command
}

func (d *doctor) report(subject string, severity connectors.Severity, format string, args ...any) {
	d.findings = append(d.findings, connectors.Finding{Subject: subject, Severity: severity, Message: fmt.Sprintf(format, args...)})
}

// reportMeasure reports something that was measured. If it is bad, it becomes a warning with the advice.
func (d *doctor) reportMeasure(subject, measure string, isBad bool, advice string) {
	if isBad {
		d.report(subject, connectors.SeverityWarn, "%s: %s", measure, advice)
	} else {
		d.report(subject, connectors.SeverityOK, "%s", measure)
	}
}

func (d *doctor) checkWorker(ctx context.Context) {
	health, err := d.Worker.Health(ctx)
	if err == nil {
		d.report("health", connectors.SeverityOK, "%s", health.Message)
		for _, warning := range health.Warnings {
			if !slices.Contains(health.PipelineProblems, warning) { // checkPipelines asks the leader, which knows more
				d.report("health", connectors.SeverityWarn, "%s", warning)
			}
		}
	} else if exit.CodeOf(err) != exit.NotFound { // Kafka Connect has the call since 3.9
		d.report("health", connectors.SeverityFail, "%v", err)
	}
	if exit.IsWorkerAway(err) {
		return
	}

	if _, err := d.Worker.Connectors(ctx); client.IsUnauthorized(err) {
		d.report("login", connectors.SeverityFail, "%v To go on, %s", err, client.LoginAdvice)
		return
	}

	if d.server, err = d.Worker.Server(ctx); err != nil {
		d.report("version", connectors.SeverityFail, "asking %s: %v", d.Worker.Base, err)
		return
	}
	if d.server.Penstock == "" {
		d.report("version", connectors.SeverityOK, "Kafka Connect %s at %s", d.server.Version, d.Worker.Base)
	} else {
		d.report("version", connectors.SeverityOK, "Penstock %s at %s", d.server.Penstock, d.Worker.Base)
		d.checkResources(ctx)
		d.checkPipelines(ctx)
	}

	d.checkClockAndCertificate(ctx)
	d.checkPlugins(ctx)
	d.checkConnectors(ctx)
	d.checkWorkerAddresses(ctx)
}

func (d *doctor) get(ctx context.Context, path string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, d.Worker.Base+path, nil)
	if err != nil {
		return nil, err
	}
	return d.Worker.HTTP.Do(request)
}

func (d *doctor) checkClockAndCertificate(ctx context.Context) {
	response, err := d.get(ctx, "/")
	if err != nil {
		d.report("clock", connectors.SeverityWarn, "not checked: %v", err)
		return
	}
	defer response.Body.Close()

	if date, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		skew := time.Since(date).Abs().Truncate(time.Second)
		d.reportMeasure("clock", fmt.Sprintf("differs by %v from that of this machine", skew), skew > maxClockSkew,
			"synchronize the clocks, since retention and offsets by time depend on them")
	}
	if response.TLS != nil {
		end := response.TLS.PeerCertificates[0].NotAfter
		d.reportMeasure("certificate", "valid until "+end.Format(time.DateOnly),
			time.Until(end) < minCertificateLife, "renew it")
	}
}

func (d *doctor) checkResources(ctx context.Context) {
	metrics, err := d.readMetrics(ctx)
	if err != nil {
		d.report("resources", connectors.SeverityWarn, "not checked: reading /metrics: %v", err)
		return
	}

	open, limit := metrics["process_open_fds"], metrics["process_max_fds"]
	d.reportMeasure("open files", fmt.Sprintf("%.0f of %.0f", open, limit),
		limit < minOpenFilesLimit || open > maxUsedShare*limit, "raise the limit, with ulimit -n or LimitNOFILE")

	heap, limit := metrics["go_memstats_heap_inuse_bytes"], metrics["go_gc_gomemlimit_bytes"]
	d.reportMeasure("memory", fmt.Sprintf("the heap has %.0f of %.0f MB", heap/(1<<20), limit/(1<<20)),
		heap > maxUsedShare*limit, "raise GOMEMLIMIT, or the garbage collector takes much of the CPU")
}

// readMetrics returns those metrics of the worker that have no labels.
func (d *doctor) readMetrics(ctx context.Context) (map[string]float64, error) {
	response, err := d.get(ctx, "/metrics")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the response is %s", response.Status)
	}

	metrics := map[string]float64{}
	lines := bufio.NewScanner(io.LimitReader(response.Body, client.MaxFileSize))
	for lines.Scan() {
		name, text, _ := strings.Cut(lines.Text(), " ")
		if value, err := strconv.ParseFloat(text, 64); err == nil && !strings.Contains(name, "{") {
			metrics[name] = value
		}
	}
	return metrics, lines.Err()
}

func (d *doctor) checkPipelines(ctx context.Context) {
	statuses, err := d.Worker.Pipelines(ctx)
	if err != nil && exit.CodeOf(err) != exit.NotFound { // Kafka Connect has none
		d.report("pipelines", connectors.SeverityWarn, "not checked: %v", err)
	}

	d.ofPipelines = map[string]bool{}
	for _, status := range statuses {
		for _, c := range append(status.AllSources(), status.Targets...) {
			d.ofPipelines[c.Connector] = true
		}

		subject := "pipeline " + status.Name
		if len(status.Problems) == 0 {
			d.report(subject, connectors.SeverityOK, "%s, with a lag of %s", status.State, pipelineclient.DescribeLag(status.LagMillis))
		}
		for _, problem := range status.Problems {
			d.report(subject, connectors.SeverityFail, "%s; see penstock pipeline status %s", problem, status.Name)
		}
		for _, warning := range pipelineclient.WarningsOf(status) {
			d.report(subject, connectors.SeverityWarn, "%s", warning)
		}
	}
}

func (d *doctor) checkPlugins(ctx context.Context) {
	plugins, err := d.Worker.Plugins(ctx)
	if err != nil {
		d.report("plugins", connectors.SeverityFail, "listing them: %v", err)
		return
	}

	classes := 0
	for _, p := range plugins {
		if p.Error != "" {
			d.report("plugin "+p.Class, connectors.SeverityFail, "%s", p.Error)
		}
		if connectors.IsConnectorClass(p) && p.Class != pipelinefile.Class { // that needs no plugin
			classes++
		}
	}
	d.reportMeasure("plugins", fmt.Sprintf("%d connector classes", classes), classes == 0,
		"run penstock plugin install, or put plugins into plugin.path")
}

// checkConnectors checks the states of all connectors, and whether their configurations are still valid.
func (d *doctor) checkConnectors(ctx context.Context) {
	if err := d.Worker.Get(ctx, "/connectors?expand=info&expand=status&parts=true", &d.connectors); err != nil {
		d.report("connectors", connectors.SeverityFail, "listing them: %v", err)
	}
	maps.DeleteFunc(d.connectors, func(_ string, c api.Expanded) bool { return c.Info == nil || c.Status == nil })

	for _, name := range slices.Sorted(maps.Keys(d.connectors)) {
		if d.ofPipelines[name] {
			continue
		}

		subject, status := "connector "+name, *d.connectors[name].Status
		stored := connectors.Definition{Name: name, Config: d.connectors[name].Info.Config}

		secrets := d.FindSecrets(ctx, stored)
		warnings := append(connectors.TaskWarnings(status), d.deadLetterWarnings(ctx, stored)...)
		switch problem := secrets.HideInText(connectors.ProblemOf(status)); {
		case connectors.HasFailed(status):
			d.report(subject, connectors.SeverityFail, "%s; see penstock connector status %s", problem, name)
		case problem != "":
			d.report(subject, connectors.SeverityWarn, "%s", problem)
		case len(warnings) == 0:
			d.report(subject, connectors.SeverityOK, "%s", status.Connector.State)
		}
		for _, warning := range warnings {
			d.report(subject, connectors.SeverityWarn, "%s", secrets.HideInText(warning))
		}

		findings, err := d.Validate(ctx, stored)
		if err != nil {
			d.report(subject, connectors.SeverityFail, "%v", err)
		}
		for _, f := range connectors.GatherHarmless(name, findings) {
			d.report(subject, f.Severity, "%s", f.Message)
		}
	}
}

// deadLetterWarnings looks for dead letters that were not replayed. A task forgets its warning when it restarts, but they stay.
func (d *doctor) deadLetterWarnings(ctx context.Context, c connectors.Definition) []string {
	if d.server.Penstock == "" || strings.TrimSpace(c.Config["errors.deadletterqueue.topic.name"]) == "" {
		return nil
	}

	const maxPages = 10
	cursor := ""
	for range maxPages {
		page, err := d.Worker.DeadLetters(ctx, c.Name, cursor, api.MaxDeadLetters)
		if err != nil {
			return []string{fmt.Sprintf("its dead letters were not checked: %v", err)}
		}
		if first := d.firstToReplay(ctx, c.Name, page.Items); first != "" {
			return []string{fmt.Sprintf("topic %s has dead letters that were not replayed: see penstock dlq list %s --from %s",
				page.Topic, c.Name, first)}
		}
		if cursor = page.Next; cursor == "" {
			return nil
		}
	}
	return []string{fmt.Sprintf("not all dead letters were checked: see penstock dlq list %s --from %s", c.Name, cursor)}
}

// firstToReplay returns the id of the first dead letter that waits and is not superseded, or "".
func (d *doctor) firstToReplay(ctx context.Context, connector string, letters []api.DeadLetter) string {
	var request api.ReplayRequest
	for _, letter := range letters {
		if letter.IsWaiting() {
			request.IDs = append(request.IDs, letter.ID)
		}
	}
	if len(request.IDs) == 0 {
		return ""
	}

	const isDryRun = true
	result, err := d.Worker.Replay(ctx, connector, request, isDryRun)
	if err != nil { // as without the right to replay
		return request.IDs[0]
	}
	for _, item := range result.Items {
		if item.Result != "superseded" {
			return item.ID
		}
	}
	return ""
}

// checkWorkerAddresses connects to the advertised addresses of the workers that run something.
func (d *doctor) checkWorkerAddresses(ctx context.Context) {
	workers := map[string]bool{}
	for _, c := range d.connectors {
		workers[c.Status.Connector.WorkerID] = true
		for _, task := range c.Status.Tasks {
			workers[task.WorkerID] = true
		}
	}

	for _, address := range slices.Sorted(maps.Keys(workers)) {
		if err := tryAddress(ctx, address); err != nil {
			d.report("worker "+address, connectors.SeverityWarn,
				"%v: if it runs and other workers cannot reach it either, set rest.advertised.host.name", err)
		} else {
			d.report("worker "+address, connectors.SeverityOK, "is reached at its advertised address")
		}
	}
}

func tryAddress(ctx context.Context, address string) error {
	conn, err := (&net.Dialer{Timeout: 3 * time.Second}).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}
