package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// JavaLibraries returns the folder with the jars that the Java host needs.
func JavaLibraries() string { return filepath.Join(Cache(), "java-libraries") }

// Java17 returns the home of Java 17, for programs that don't run on a newer Java. The first call installs it.
func Java17() (home string, err error) {
	return filepath.Join(Cache(), "java-17"), Install("java-17")
}

// AddJavaPlugin installs jars as a Java plugin of a server that has the plugin java. The server may be running.
func (s *Penstock) AddJavaPlugin(t testing.TB, name string, jars ...string) {
	t.Helper()
	err := os.Symlink(JavaLibraries(), filepath.Join(s.PluginPath, "penstock-connector-java-libraries"))
	if err != nil && !os.IsExist(err) {
		t.Fatal(err)
	}
	InstallJars(t, filepath.Join(s.PluginPath, "java", name), jars...)
}

// InstallJars makes a folder with links to jars.
func InstallJars(t testing.TB, folder string, jars ...string) {
	t.Helper()
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, jar := range jars {
		if err := os.Symlink(jar, filepath.Join(folder, filepath.Base(jar))); err != nil {
			t.Fatal(err)
		}
	}
}

// KafkaJars returns the paths of some of Apache Kafka's jars, such as connect-file.
func KafkaJars(t testing.TB, names ...string) (jars []string) {
	t.Helper()
	for _, name := range names {
		found, _ := filepath.Glob(filepath.Join(kafkaLib(t), name+"-[0-9]*.jar"))
		if len(found) != 1 {
			t.Fatalf("Kafka has these jars for %s: %v", name, found)
		}
		jars = append(jars, found[0])
	}
	return jars
}

// DebeziumPlugin returns the jars of a connector as Debezium publishes it for Kafka Connect. Unlike those of [DebeziumJars],
// they lack what a worker has. The first call downloads them.
func DebeziumPlugin(t testing.TB, flavor, release string) (jars []string) {
	t.Helper()
	folder := filepath.Join(Cache(), "debezium", "plugin-"+flavor+"-"+release)
	script := filepath.Join(Root(), "internal/test/testenv/parts/debezium/fetch-plugin.sh")
	if out, err := exec.Command("bash", script, folder, flavor, release).CombinedOutput(); err != nil {
		t.Fatalf("fetching Debezium for %s: %v: %s", flavor, err, trim(out))
	}

	jars, _ = filepath.Glob(filepath.Join(folder, "*.jar"))
	return jars
}
