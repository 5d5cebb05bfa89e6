package testenv

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

// MinIO is a running S3 server. It takes requests in path style, for any region.
type MinIO struct {
	URL       string
	AccessKey string
	SecretKey string

	process *process
}

// StartMinIO starts a MinIO that has these buckets. It is stopped when the test ends.
func StartMinIO(t testing.TB, buckets ...string) *MinIO {
	t.Helper()
	NeedServers(t)
	s, err := NewMinIO(buckets...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Kill)
	return s
}

// NewMinIO is like StartMinIO outside of a test. The caller has to kill the server.
func NewMinIO(buckets ...string) (*MinIO, error) { return newMinIO(TempDir("psminio"), nil, buckets) }

// NewDistantMinIO is like NewMinIO, for a server that stands for one on another machine. It keeps its data in memory, and
// gets only the CPU time that other processes leave.
func NewDistantMinIO(buckets ...string) (*MinIO, error) {
	dir, err := os.MkdirTemp("/dev/shm", "psminio")
	if err != nil {
		return nil, err
	}
	OnStop(func() { _ = os.RemoveAll(dir) })
	return newMinIO(dir, []string{"chrt", "--idle", "0"}, buckets)
}

// newMinIO starts a server with its files in a folder, through a launcher unless that is nil.
func newMinIO(dir string, launcher, buckets []string) (*MinIO, error) {
	if err := Install("minio"); err != nil {
		return nil, err
	}
	program := filepath.Join(Cache(), "minio", "bin", "minio")

	data := filepath.Join(dir, "data")
	for _, bucket := range buckets { // a server with one drive takes its folders for buckets
		if err := os.MkdirAll(filepath.Join(data, bucket), 0o755); err != nil {
			return nil, err
		}
	}

	address := "127.0.0.1:" + strconv.Itoa(FreePort())
	s := &MinIO{URL: "http://" + address, AccessKey: "penstock", SecretKey: "penstock-secret"}
	words := append(launcher, program, "server", "--address", address, "--certs-dir", filepath.Join(dir, "certs"), data)
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Env = append(os.Environ(),
		"MINIO_ROOT_USER="+s.AccessKey, "MINIO_ROOT_PASSWORD="+s.SecretKey, "MINIO_BROWSER=off", "MINIO_UPDATE=off")

	return s, s.start(filepath.Join(dir, "log"), cmd)
}

// start starts the server's process, and waits until it takes writes.
func (s *MinIO) start(log string, cmd *exec.Cmd) error {
	p, err := start(log, cmd)
	if err != nil {
		return err
	}
	s.process = p

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	return p.await(ctx, "MinIO", func() bool { return s.isReady(ctx) })
}

func (s *MinIO) isReady(ctx context.Context) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL+"/minio/health/cluster", nil)
	if err != nil {
		return false
	}
	request.Close = true

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// Kill ends the server with SIGKILL.
func (s *MinIO) Kill() {
	select {
	case <-s.process.done:
	default:
		s.process.kill()
	}
}

// Remove kills the server and deletes its data.
func (s *MinIO) Remove() {
	s.Kill()
	_ = os.RemoveAll(filepath.Dir(s.process.log))
}

// Restart starts a killed server again, with its address and its data.
func (s *MinIO) Restart(t testing.TB) {
	t.Helper()
	again := exec.Command(s.process.cmd.Path, s.process.cmd.Args[1:]...)
	again.Env = s.process.cmd.Environ()
	if err := s.start(s.process.log, again); err != nil {
		t.Fatal(err)
	}
}
