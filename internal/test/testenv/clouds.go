package testenv

import (
	"context"
	"encoding/base64"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// A cloud library that gets no credentials asks the machine's metadata service for some, and on a cloud machine a test would then
// act with that machine's role. These variables turn the lookup off, also in the processes that a test starts. They are set here and
// not in [Main], which not all packages call.
func init() {
	_ = os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	_ = os.Setenv("GOOGLE_APPLICATION_CREDENTIALS", os.DevNull)
	_ = os.Setenv("AZURE_TOKEN_CREDENTIALS", "EnvironmentCredential")
}

// ObjectStore is a running server with one empty bucket, which stands for the store of a cloud.
type ObjectStore struct {
	Location string // the URL of the bucket, such as gs://lake
	Endpoint string

	// Settings reach the bucket. They have the names that the sink delta knows.
	Settings map[string]string
}

// ForEachObjectStore runs a test of the tier Oracle with MinIO, fake-gcs-server and Azurite. No client has to look for credentials.
func ForEachObjectStore(t *testing.T, test func(*testing.T, ObjectStore)) {
	t.Helper()
	tier.In(t, tier.Oracle)
	t.Run("s3", func(t *testing.T) { test(t, StartMinIO(t, "lake").Store("lake")) })
	t.Run("gs", func(t *testing.T) { test(t, StartFakeGCS(t)) })
	t.Run("azure", func(t *testing.T) { test(t, StartAzurite(t)) })
}

// Store describes one of the server's buckets.
func (s *MinIO) Store(bucket string) ObjectStore {
	return ObjectStore{Location: "s3://" + bucket, Endpoint: s.URL, Settings: map[string]string{
		"s3.endpoint":          s.URL,
		"s3.region":            "us-east-1",
		"s3.access-key-id":     s.AccessKey,
		"s3.secret-access-key": s.SecretKey,
	}}
}

// StartFakeGCS starts a fake-gcs-server with the bucket lake. It checks no credentials, and is stopped when the test ends.
func StartFakeGCS(t testing.TB) ObjectStore {
	t.Helper()
	Need(t, "fake-gcs-server")
	data, port := t.TempDir(), strconv.Itoa(FreePort())
	if err := os.Mkdir(filepath.Join(data, "lake"), 0o755); err != nil {
		t.Fatal(err)
	}

	endpoint := "http://127.0.0.1:" + port
	startListener(t, port, exec.Command(filepath.Join(Cache(), "fake-gcs-server", "bin", "fake-gcs-server"),
		"-scheme", "http", "-host", "127.0.0.1", "-port", port, "-external-url", endpoint, "-backend", "memory", "-data", data,
		"-log-level", "error"))
	return ObjectStore{Location: "gs://lake", Endpoint: endpoint, Settings: map[string]string{
		"gcs.endpoint":  endpoint,
		"gcs.anonymous": "true",
	}}
}

// createContainer is a script for Node.js. It uses Microsoft's client, since the request has to be signed.
const createContainer = `
const { ContainerClient, StorageSharedKeyCredential } = require("@azure/storage-blob");
new ContainerClient(process.argv[1], new StorageSharedKeyCredential("penstock", process.argv[2])).create();`

// StartAzurite starts an Azurite with the account penstock and its container lake. It is stopped when the test ends.
func StartAzurite(t testing.TB) ObjectStore {
	t.Helper()
	Need(t, "azurite")
	home, port := filepath.Join(Cache(), "azurite"), strconv.Itoa(FreePort())
	key := base64.StdEncoding.EncodeToString([]byte("penstock-secret"))

	server := exec.Command(filepath.Join(home, "node_modules", ".bin", "azurite-blob"), "--blobHost", "127.0.0.1", "--blobPort", port,
		"--inMemoryPersistence", "--disableTelemetry", "--skipApiVersionCheck", "--silent")
	server.Dir, server.Env = t.TempDir(), append(os.Environ(), "AZURITE_ACCOUNTS=penstock:"+key)
	startListener(t, port, server)

	endpoint := "http://127.0.0.1:" + port + "/penstock"
	client := exec.Command("node", "-e", createContainer, endpoint+"/lake", key)
	client.Dir = home
	if output, err := client.CombinedOutput(); err != nil {
		t.Fatalf("creating a container: %v\n%s", err, output)
	}
	return ObjectStore{Location: "azure://penstock/lake", Endpoint: endpoint, Settings: map[string]string{
		"azure.endpoint":    endpoint,
		"azure.account.key": key,
	}}
}

// startListener starts a server that is ready when it listens on a port, and is killed when the test ends.
func startListener(t testing.TB, port string, cmd *exec.Cmd) {
	t.Helper()
	NeedServers(t)
	p, err := start(filepath.Join(t.TempDir(), "log"), cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)

	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	err = p.await(ctx, filepath.Base(cmd.Path), func() bool {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", "127.0.0.1:"+port)
		return err == nil && conn.Close() == nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
