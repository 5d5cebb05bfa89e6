package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// javaSection runs the same jars in the Java host and in Kafka Connect.
func javaSection(rows int) error {
	jars := testenv.TempDir("psjars")
	if err := makeJars(jars); err != nil {
		return err
	}
	file := filepath.Join(testenv.TempDir("pslines"), "lines")
	if err := os.WriteFile(file, []byte(strings.Repeat(strings.Repeat("x", 99)+"\n", rows)), 0o600); err != nil {
		return err
	}

	fmt.Printf("\n%d records of unmodified Java sources into a topic, as JSON; all CPU includes the broker's\n", rows)
	for _, config := range []map[string]string{
		{"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "file": file},
		{"connector.class": "Repeat", "count": strconv.Itoa(rows)},
	} {
		fmt.Println("  " + config["connector.class"])
		for _, name := range []string{javaHost, kafkaConnect, javaHost, kafkaConnect} {
			if err := measureJavaSource(name, jars, config, rows); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}

// makeJars fills a folder with the jars of FileStream and of testdata/Repeat.java.
func makeJars(dir string) error {
	const script = `set -e
		classes=$(mktemp -d); mkdir -p "$classes/META-INF/services"
		echo Repeat > "$classes/META-INF/services/org.apache.kafka.connect.source.SourceConnector"
		javac -cp "$2/*" -d "$classes" "$3"; jar --create --file "$1/repeat.jar" -C "$classes" .; rm -r "$classes"
		cp "$2"/connect-file-*.jar "$1"`
	lib, source := filepath.Join(testenv.Cache(), "kafka", "lib"), filepath.Join(testenv.Root(), "bench/path/testdata/Repeat.java")
	if out, err := exec.Command("bash", "-c", script, "", dir, lib, source).CombinedOutput(); err != nil {
		return fmt.Errorf("making the jars: %w: %s", err, out)
	}
	return nil
}

func measureJavaSource(name, jars string, config map[string]string, rows int) error {
	c, stop, err := startContestant(name, jars)
	if err != nil {
		return err
	}
	defer stop()

	if _, err := c.admin.CreateTopics(context.Background(), 1, 1, nil, "records"); err != nil {
		return err
	}
	config["topic"] = "records"
	if err := c.create(config); err != nil {
		return err
	}
	result, err := c.awaitRows("records", rows)
	if err != nil {
		return err
	}

	var cpu time.Duration // with its start
	for _, pid := range c.pids() {
		if pid != c.serverPID {
			cpu += process.CPU(pid)
		}
	}
	fmt.Printf("    %-14s %s; without the server, but with the start: %.2f µs; %.0f MB\n",
		name, result, cpu.Seconds()*1e6/float64(rows), c.residentMB)
	return nil
}

// addJavaPlugin gives a running server the jars in a folder.
func (s *server) addJavaPlugin(jars string) error {
	plugins := filepath.Join(s.bin, "plugins") // which all servers of this program share
	libraries := filepath.Join(plugins, "penstock-connector-java-libraries")
	if err := os.Symlink(testenv.JavaLibraries(), libraries); err != nil && !os.IsExist(err) {
		return err
	}
	return os.CopyFS(filepath.Join(plugins, "java", "jars"), os.DirFS(jars))
}

func (s *server) removeJavaPlugin() { _ = os.RemoveAll(filepath.Join(s.bin, "plugins", "java")) }
