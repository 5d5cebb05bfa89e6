package java

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestTheJarIsCompiledFromTheSources(t *testing.T) {
	var sources []string
	err := filepath.WalkDir("host", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".java") {
			sources = append(sources, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	checksum := sha256.New()
	for _, path := range slices.Sorted(slices.Values(sources)) {
		content, _ := os.ReadFile(path)
		checksum.Write(content)
	}

	jar, err := zip.NewReader(bytes.NewReader(hostJar), int64(len(hostJar)))
	if err != nil {
		t.Fatal(err)
	}
	noted, _ := fs.ReadFile(jar, "sources.sha256")

	if string(noted) != fmt.Sprintf("%x\n", checksum.Sum(nil)) {
		t.Error("host.jar is not of these sources: run make java-host, and commit it")
	}
}

func TestConnectorsAreFoundWithAndWithoutAListOfServices(t *testing.T) {
	tier.In(t, tier.Full)
	const mirror = "org.apache.kafka.connect.mirror.Mirror"
	want := []class{
		{"org.apache.kafka.connect.file.FileStreamSinkConnector", true},
		{"org.apache.kafka.connect.file.FileStreamSourceConnector", false},
		{mirror + "CheckpointConnector", false},
		{mirror + "HeartbeatConnector", false},
		{mirror + "SourceConnector", false},
	}
	listed, unlisted := t.TempDir(), t.TempDir()
	for _, jar := range testenv.KafkaJars(t, "connect-file", "connect-mirror") {
		testenv.InstallJars(t, filepath.Join(listed, "lib"), jar)
		copyClasses(t, jar, filepath.Join(unlisted, filepath.Base(jar)))
	}

	for _, folder := range []string{listed, unlisted} {
		if got, err := findClasses(folder); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v, %v", got, err)
		}
	}
}

// copyClasses copies a jar without its other files.
func copyClasses(t *testing.T, from, to string) {
	jar, err := zip.OpenReader(from)
	if err != nil {
		t.Fatal(err)
	}
	defer jar.Close()

	var copied bytes.Buffer
	w := zip.NewWriter(&copied)
	for _, file := range jar.File {
		if strings.HasSuffix(file.Name, ".class") {
			_ = w.Copy(file)
		}
	}
	_ = w.Close()
	if err := os.WriteFile(to, copied.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestAJavaThatIsTooOldIsNamed(t *testing.T) {
	const java11 = `#!/bin/sh
for argument; do
  case $argument in --enable-native-access*) echo "Unrecognized option: $argument" >&2 && exit 1 ;; esac
done`
	java := filepath.Join(t.TempDir(), "java")
	if err := os.WriteFile(java, []byte(java11), 0o700); err != nil {
		t.Fatal(err)
	}

	p, conn, err := startProcess(options{java: java}, machineSettings{heap: "32m"})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	if err := p.wait(); !strings.Contains(err.Error(), java+" is older than Java 17") {
		t.Errorf("got %v", err)
	}
}

func TestAJarThatIsBeingCopiedIsNamed(t *testing.T) {
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, "half.jar"), hostJar[:1000], 0o600); err != nil {
		t.Fatal(err)
	}

	if _, err := findClasses(folder); err == nil || !strings.Contains(err.Error(), "half.jar, which may be incomplete") {
		t.Errorf("got %v", err)
	}
}
