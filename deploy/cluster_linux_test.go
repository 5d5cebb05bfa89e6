package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// cluster is a real API server without nodes, and an image for its pods.
type cluster struct {
	kubeconfig string
	image      image
	store      *testenv.MinIO // it stands in for S3
}

// namespace runs the pods of one namespace as a kubelet would, in one network.
type namespace struct {
	*cluster
	t       *testing.T
	name    string
	folder  string // where commands run; it has links to the repository's deploy and examples
	network *network

	claims  map[string]string     // the folders of PersistentVolumeClaims, by their names
	running map[string]*container // by the UIDs of their pods
}

// newNamespace returns a namespace that is yet to be created. Its pods reach the store, and some more ports of the host.
func (c *cluster) newNamespace(t *testing.T, name string, ports ...string) *namespace {
	n := &namespace{cluster: c, t: t, name: name, folder: t.TempDir(), claims: map[string]string{}, running: map[string]*container{}}
	n.network = newNetwork(t, append(ports, portOf(c.store.URL))...)
	for _, folder := range []string{"deploy", "examples"} {
		check(t, os.Symlink(filepath.Join(testenv.Root(), folder), filepath.Join(n.folder, folder)))
	}
	return n
}

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

// shell runs a script that has to succeed, with kubectl and helm in its path. It returns its standard output.
func (n *namespace) shell(script string) string {
	n.t.Helper()
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = n.folder
	cmd.Env = append(os.Environ(), "KUBECONFIG="+n.kubeconfig, "HOME="+filepath.Dir(n.kubeconfig),
		fmt.Sprintf("PATH=%[1]s/helm/bin:%[1]s/kubectl/bin:%s", testenv.Cache(), os.Getenv("PATH")))
	var errors strings.Builder
	cmd.Stderr = &errors

	output, err := cmd.Output()
	if err != nil || strings.Contains(errors.String(), "Warning:") { // as for an unknown field, or a pod that is too privileged
		n.t.Fatalf("%s: %v\n%s%s", script, err, output, &errors)
	}
	return string(output)
}

// create creates the namespace, which admits only the pods of the strictest security standard.
func (n *namespace) create() {
	n.shell("kubectl create namespace " + n.name)
	n.shell("kubectl label namespace " + n.name + " pod-security.kubernetes.io/enforce=restricted")
}

// get reads an object, such as secret/shop, or a list, such as pods.
func (n *namespace) get(what string, into any) {
	n.t.Helper()
	check(n.t, json.Unmarshal([]byte(n.shell("kubectl -n "+n.name+" get -o json "+what)), into))
}

// field returns what a JSONPath selects in an object.
func (n *namespace) field(object, path string) string {
	n.t.Helper()
	return n.shell(fmt.Sprintf("kubectl -n %s get %s -o 'jsonpath={%s}'", n.name, object, path))
}

// pod has the fields of a pod that the chart uses.
type pod struct {
	Metadata struct {
		Name, UID string
		Labels    map[string]string
	}
	Spec struct {
		ServiceAccountName string
		Containers         []podContainer
		Volumes            []podVolume
	}
}

type podContainer struct {
	Image string
	Args  []string
	Env   []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     *struct{}
			SecretKeyRef *struct{ Name, Key string }
		}
	}
	EnvFrom      []struct{ SecretRef struct{ Name string } }
	VolumeMounts []struct{ Name, MountPath string }
	Ports        []struct {
		Name          string
		ContainerPort int
	}
	LivenessProbe, ReadinessProbe struct {
		HTTPGet struct{ Path, Port, Scheme string }
	}
}

type podVolume struct {
	Name                  string
	ConfigMap             *struct{ Name string }
	Secret                *struct{ SecretName string }
	PersistentVolumeClaim *struct{ ClaimName string }
	Ephemeral             *struct{}
}

// awaitPod waits until a component has exactly one pod that is wanted.
func (n *namespace) awaitPod(component string, isWanted func(pod) bool) pod {
	n.t.Helper()
	var list struct{ Items []pod }
	testenv.Eventually(n.t, 2*time.Minute, "the namespace has one such pod of the "+component, func() bool {
		list.Items = nil
		n.get("pods -l app.kubernetes.io/component="+component, &list)
		list.Items = slices.DeleteFunc(list.Items, func(p pod) bool { return !isWanted(p) })
		return len(list.Items) == 1
	})
	return list.Items[0]
}

// startPod waits for a new pod of a component, and starts its container. It first stops the container that the pod replaces.
func (n *namespace) startPod(component string, replaced *runningPod) *runningPod {
	n.t.Helper()
	p := n.awaitPod(component, func(p pod) bool { return n.running[p.Metadata.UID] == nil })
	if replaced != nil {
		replaced.expectCleanStop(n.t)
	}

	hosts := filepath.Join(n.t.TempDir(), "hosts")
	writeFile(n.t, hosts, fmt.Sprintf("127.0.0.1 localhost penstock.%s.svc\n", n.name))
	spec := p.Spec.Containers[0]
	c := &container{args: spec.Args, env: n.environmentOf(p), volumes: map[string]string{"/etc/hosts": hosts}, netns: n.network.path}
	for _, mount := range spec.VolumeMounts {
		i := slices.IndexFunc(p.Spec.Volumes, func(v podVolume) bool { return v.Name == mount.Name })
		c.volumes[mount.MountPath] = n.folderOf(p, p.Spec.Volumes[i])
	}

	n.running[p.Metadata.UID] = c
	c.start(n.t, n.image)
	return &runningPod{c, p, n.network}
}

func (n *namespace) secret(name string) map[string][]byte {
	var secret struct{ Data map[string][]byte }
	n.get("secret/"+name, &secret)
	return secret.Data
}

// environmentOf returns the variables of a pod's container. If its account has an IAM role, keys of the store stand in for that.
func (n *namespace) environmentOf(p pod) (env []string) {
	spec := p.Spec.Containers[0]
	for _, from := range spec.EnvFrom {
		for name, value := range n.secret(from.SecretRef.Name) {
			env = append(env, name+"="+string(value))
		}
	}

	var references []string // pairs of $(NAME) and its value
	for _, v := range spec.Env {
		value := strings.NewReplacer(references...).Replace(v.Value)
		if key := v.ValueFrom.SecretKeyRef; key != nil {
			value = string(n.secret(key.Name)[key.Key])
		} else if v.ValueFrom.FieldRef != nil {
			value = podAddress
		}
		env, references = append(env, v.Name+"="+value), append(references, "$("+v.Name+")", value)
	}

	if strings.Contains(n.field("serviceaccount/"+p.Spec.ServiceAccountName, ".metadata.annotations"), "eks.amazonaws.com/role-arn") {
		env = append(env, "AWS_ENDPOINT_URL="+n.store.URL, "AWS_ACCESS_KEY_ID="+n.store.AccessKey, "AWS_SECRET_ACCESS_KEY="+n.store.SecretKey)
	}
	return append(env, "AWS_EC2_METADATA_DISABLED=true")
}

// folderOf returns a folder with the contents of a volume. A claim keeps its folder, and has to exist.
func (n *namespace) folderOf(p pod, v podVolume) string {
	folder, claim := newVolume(n.t), ""
	switch {
	case v.ConfigMap != nil:
		var configMap struct{ Data map[string]string }
		n.get("configmap/"+v.ConfigMap.Name, &configMap)
		for name, content := range configMap.Data {
			writeFile(n.t, filepath.Join(folder, name), content)
		}
	case v.Secret != nil:
		for name, content := range n.secret(v.Secret.SecretName) {
			writeFile(n.t, filepath.Join(folder, name), string(content))
		}
	case v.PersistentVolumeClaim != nil:
		claim = v.PersistentVolumeClaim.ClaimName
	case v.Ephemeral != nil:
		claim = p.Metadata.Name + "-" + v.Name
	}

	if claim == "" {
		return folder
	}
	n.shell(fmt.Sprintf("kubectl -n %s wait --for=create --timeout=2m persistentvolumeclaim/%s", n.name, claim))
	if n.claims[claim] == "" {
		n.claims[claim] = folder
	}
	return n.claims[claim]
}

// runningPod is a pod with its container.
type runningPod struct {
	*container
	pod
	network *network
}

// awaitProbes waits until both probes of a pod succeed from outside.
func (p *runningPod) awaitProbes(t *testing.T) {
	t.Helper()
	spec := p.Spec.Containers[0]
	for _, probe := range []struct{ Path, Port, Scheme string }{spec.LivenessProbe.HTTPGet, spec.ReadinessProbe.HTTPGet} {
		testenv.Eventually(t, 2*time.Minute, probe.Path+" succeeds", func() bool {
			p.expectRunning(t)
			status, _ := p.network.getWith(probe.Scheme, p.port(t, probe.Port), probe.Path)
			return status == 200
		})
	}
}

// port returns the number of the container's port with a name.
func (p *runningPod) port(t *testing.T, name string) int {
	t.Helper()
	for _, port := range p.Spec.Containers[0].Ports {
		if port.Name == name {
			return port.ContainerPort
		}
	}
	t.Fatalf("pod %s has no port %q", p.Metadata.Name, name)
	return 0
}

func (p *runningPod) expectCleanStop(t *testing.T) {
	t.Helper()
	if code := p.stop(); code != 0 || strings.Contains(p.log(t), "unknown") {
		t.Errorf("%v has ended with %d, or has an unknown key", p.args, code)
	}
}
