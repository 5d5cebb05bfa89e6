package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// bucketPipeline is a pipeline of penstock sync from MySQL into a bucket.
type bucketPipeline struct {
	*watchedProcess // of the last start

	run    syncRun
	name   string
	client *api.Client
}

// newBucketPipeline writes the file of a pipeline, without starting it.
func newBucketPipeline(s source, rule, target map[string]any) (*bucketPipeline, error) {
	return newPipelineInto("iceberg", s, rule, target)
}

// newPipelineInto is like newBucketPipeline for the target of any plugin.
func newPipelineInto(plugin string, s source, rule, target map[string]any) (*bucketPipeline, error) {
	bin, err := programs("mysql", plugin)
	if err != nil {
		return nil, err
	}
	p := &bucketPipeline{run: syncRun{program: filepath.Join(bin, "penstock"), dir: testenv.TempDir("pssync")}, name: s.pipeline}

	file, err := json.Marshal(map[string]any{
		"name":    s.pipeline,
		"source":  map[string]any{"url": s.url},
		"tables":  []any{rule},
		"targets": map[string]any{"lake": target},
	})
	if err != nil {
		return nil, err
	}
	return p, os.WriteFile(p.file(), file, 0o600)
}

func (p *bucketPipeline) file() string { return filepath.Join(p.run.dir, "pipeline.json") }

func (p *bucketPipeline) start() (err error) {
	rest, broker := fmt.Sprint("127.0.0.1:", testenv.FreePort()), fmt.Sprint("127.0.0.1:", testenv.FreePort())
	p.client = &api.Client{Base: "http://" + rest, HTTP: &http.Client{Timeout: 30 * time.Second}}

	command := p.run.command("sync", "-f", p.file(), "--rest-listen", rest, "--broker-listen", broker, "--log-level", "warn")
	command.Env = append(os.Environ(), "XDG_CACHE_HOME="+filepath.Join(p.run.dir, "cache")) // which has the key index
	p.watchedProcess, err = startWatched(command, p.run.dir)
	return err
}

// awaitLoad returns when so many tables are loaded and committed.
func (p *bucketPipeline) awaitLoad(tables int) error {
	for deadline := time.Now().Add(20 * time.Minute); ; time.Sleep(time.Second) {
		if err := p.checkRunning(); err != nil {
			return err
		}

		status, err := p.client.PipelineStatus(context.Background(), p.name)
		if err == nil && status.Counts[api.TableStreaming] == tables {
			return p.wait()
		}
		if time.Now().After(deadline) || status.State == api.TableFailed {
			return errors.Join(fmt.Errorf("the load does not end: %v %v %s", status.Counts, status.Problems, p.tail()), err)
		}
	}
}

// wait runs penstock pipeline wait.
func (p *bucketPipeline) wait() error {
	output, err := exec.Command(p.run.program, "pipeline", "wait", p.name, "--url", p.client.Base).CombinedOutput()
	if err != nil {
		return fmt.Errorf("penstock pipeline wait: %w: %s", err, output)
	}
	return nil
}

// describeStatus returns what the pipeline itself says about its lag and its problems.
func (p *bucketPipeline) describeStatus() string {
	status, err := p.client.PipelineStatus(context.Background(), p.name)
	if err != nil {
		return err.Error()
	}
	problems := strings.Join(status.Problems, "; ")
	return strings.TrimSpace(fmt.Sprintf("%s, lag %d s %.300s", status.State, status.LagMillis/1000, problems))
}
