package deploy

import (
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func helm(t *testing.T, args ...string) string {
	t.Helper()
	return run(t, slices.Concat([]string{filepath.Join(testenv.Cache(), "helm/bin/helm")}, args)...)
}

func render(t *testing.T, args ...string) string {
	t.Helper()
	return helm(t, slices.Concat([]string{"template", "penstock", "helm/penstock", "--namespace", "penstock"}, args)...)
}

func TestThePlainManifestsAreThoseOfTheChart(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	if render(t) != readFile(t, "kubernetes/penstock.yaml") {
		t.Error("kubernetes/penstock.yaml is out of date: run make manifests")
	}
}

func TestTheChartFitsTheSchemasOfKubernetes(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	helm(t, "lint", "--strict", "helm/penstock")
	all := filepath.Join(t.TempDir(), "all.yaml")
	writeFile(t, all, render(t, "--values", "testdata/all-values.yaml"))

	validate := filepath.Join(testenv.Cache(), "kubernetes-validate/bin/kubernetes-validate")
	run(t, validate, "--strict", "--kubernetes-version", "1.32", "kubernetes/penstock.yaml", all)

	if !strings.Contains(readFile(t, all), "max.memory.per.user=1073741824\n") {
		t.Error("a large number has another form in the configuration")
	}
}

func TestPodsGetAServiceAccountAndItsTokenOnlyIfAskedTo(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	plain, all := render(t), render(t, "--values", "testdata/all-values.yaml")

	for _, line := range []string{`serviceAccountName: "lake-writer"`, "automountServiceAccountToken: true"} {
		if strings.Contains(plain, line) || strings.Count(all, line) != 2 {
			t.Errorf("%s must be in both kinds of pods, and not there by default", line)
		}
	}
}

// manifest has the fields of all kinds that the test needs.
type manifest struct {
	Kind string
	Data map[string]string
	Spec struct {
		Template struct {
			Spec struct{ Containers []podContainer }
		}
	}
}

type podContainer struct {
	Args   []string
	Env    []struct{ Name, Value string }
	Mounts []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
}

func parseManifests(t *testing.T, text string) (byKind map[string]manifest) {
	t.Helper()
	byKind = map[string]manifest{}
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var m manifest
		err := decoder.Decode(&m)
		if errors.Is(err, io.EOF) {
			return byKind
		}
		check(t, err)
		byKind[m.Kind] = m
	}
}

const adminPassword = "a-long-password"

// containerOf does the work of a kubelet. given has the folders of some volumes by their names; the others are empty.
func containerOf(t *testing.T, m manifest, given map[string]string) *container {
	t.Helper()
	pod := m.Spec.Template.Spec.Containers[0]
	hosts := filepath.Join(t.TempDir(), "hosts")
	writeFile(t, hosts, "127.0.0.1 localhost penstock.penstock.svc\n")
	c := &container{args: pod.Args, volumes: map[string]string{"/etc/hosts": hosts}}

	for _, mount := range pod.Mounts {
		if c.volumes[mount.Path] = given[mount.Name]; given[mount.Name] == "" {
			c.volumes[mount.Path] = newVolume(t)
		}
	}
	fromCluster := map[string]string{"PENSTOCK_REST_ADVERTISED_HOST_NAME": "127.0.0.1", "ADMIN_PASSWORD": adminPassword}
	for _, v := range pod.Env {
		c.env = append(c.env, v.Name+"="+strings.ReplaceAll(v.Value, "$(ADMIN_PASSWORD)", adminPassword)+fromCluster[v.Name])
	}
	return c
}

// TestThePodsOfTheChartFormAGroup runs both pods in one network, so the worker gets another port.
func TestThePodsOfTheChartFormAGroup(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	skipUnlessRoot(t)
	manifests := parseManifests(t,
		render(t, "--set", "server.backupClaimName=backups", "--set", "workers.config.listeners=http://0.0.0.0:8084"))
	volumes := map[string]string{"config": newVolume(t), "secret": newVolume(t), "tmp": newVolume(t)}
	for name, content := range manifests["ConfigMap"].Data {
		writeFile(t, filepath.Join(volumes["config"], name), content)
	}
	writeFile(t, volumes["secret"]+"/password", adminPassword)
	writeFile(t, volumes["secret"]+"/secrets.key", strings.Repeat("A", 43)+"=")
	writeFile(t, volumes["tmp"]+"/in", "hello\n")
	writeFile(t, volumes["tmp"]+"/in.yaml", copyingConnectors)
	i := unpackImage(t)
	server, worker := containerOf(t, manifests["StatefulSet"], volumes), containerOf(t, manifests["Deployment"], volumes)

	server.start(t, i)
	server.await(t, "user list", "admin")
	worker.sharing = server
	worker.start(t, i)

	const login = " --user admin --password-file /etc/penstock/admin/password"
	worker.await(t, "connector list --url http://penstock.penstock.svc:8083", "needs a login")
	worker.await(t, "connector apply -f /tmp/in.yaml --url http://penstock.penstock.svc:8084"+login, "created")
	server.await(t, "connector list"+login, "RUNNING")
	server.await(t, "backup first", "/var/backups/penstock/first")
	for _, c := range []*container{worker, server} {
		if code := c.stop(); code != 0 || strings.Contains(c.log(t), "unknown") {
			t.Errorf("%v has ended with %d, or has an unknown key", c.args, code)
		}
	}
}
