package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"time"

	"github.com/tidwall/gjson"
)

// soakIncident is something that happens once to the pipeline of the soak, while the workload goes on.
type soakIncident struct {
	name  string
	cause func(*soak) error
}

// soakIncidents come after one, two and three eighths of the run.
var soakIncidents = []soakIncident{
	{"the binlog is lost", (*soak).loseBinlog},
	{"an analyzer is edited", (*soak).editAnalyzer},
	{"the pipeline is killed, and loses its local files", (*soak).loseDisk},
}

// loseBinlog stops the pipeline, and purges the changes that it has missed meanwhile.
func (s *soak) loseBinlog() error {
	s.stop()
	time.Sleep(25 * soakPause)
	if _, err := s.db.Exec("flush binary logs; purge binary logs before now() + interval 1 day"); err != nil {
		return err
	}

	logs, err := s.db.Query("show binary logs")
	if err != nil {
		return err
	}
	defer func() { _ = logs.Close() }()
	count := 0
	for logs.Next() {
		count++
	}
	if count > 1 {
		return errors.New("MySQL has kept a binlog with missed changes")
	}
	if err := errors.Join(logs.Err(), s.start()); err != nil {
		return err
	}
	return s.awaitStatus()
}

// awaitStatus returns when a pipeline that has just started takes requests.
func (s *soak) awaitStatus() (err error) {
	for deadline := time.Now().Add(5 * time.Minute); time.Now().Before(deadline); time.Sleep(time.Second) {
		if _, err = s.client.PipelineStatus(context.Background(), s.name); err == nil {
			break
		}
	}
	return err
}

func (s *soak) editAnalyzer() error {
	if err := s.writeFile("keyword"); err != nil {
		return err
	}

	output, err := exec.Command(s.run.program, "pipeline", "apply", "-f", s.file(), "--url", s.client.Base).CombinedOutput()
	if err != nil {
		return fmt.Errorf("penstock pipeline apply: %w: %s", err, output)
	}
	return nil
}

// checkAnalyzer returns an error unless each note is one term with its space, as only the edited analyzer leaves it.
func (s *soak) checkAnalyzer() error {
	var want int64
	if err := s.db.QueryRow("select count(*) from events").Scan(&want); err != nil {
		return err
	}

	_, body, err := s.search.Do(http.MethodPost, "/events/_count", `{"query": {"prefix": {"note": "event "}}}`)
	if got := gjson.GetBytes(body, "count").Int(); err == nil && got != want {
		err = fmt.Errorf("the edited analyzer finds %d of %d events: %.300s", got, want, body)
	}
	return err
}

// loseDisk kills the pipeline with its plugins, as the loss of its machine does, and starts it on an empty disk.
func (s *soak) loseDisk() error {
	for _, pid := range s.pids() {
		if p, err := os.FindProcess(pid); err == nil {
			_ = p.Kill() // a plugin may have ended
		}
	}
	<-s.done

	if err := os.RemoveAll(s.disk()); err != nil {
		return err
	}
	return s.start()
}
