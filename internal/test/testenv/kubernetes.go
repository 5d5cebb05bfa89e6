package testenv

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// kubernetesControllers make pods, service accounts and claims. CronJobs have no controller, so a test starts their jobs itself.
const kubernetesControllers = "deployment,replicaset,statefulset,job,serviceaccount,ephemeral-volume,garbagecollector"

const kubeconfigFormat = `apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://127.0.0.1:%d", certificate-authority: %q}}]
users: [{name: admin, user: {token: admin-token}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
`

// StartKubernetes starts etcd, an API server and its controllers, which end with the test. It returns the path of a kubeconfig.
// The cluster has no nodes, so its pods stay pending.
func StartKubernetes(t testing.TB) (kubeconfig string) {
	t.Helper()
	Need(t, "kubernetes")
	dir, port := t.TempDir(), freePorts(3)
	etcd, peers := fmt.Sprint("http://127.0.0.1:", port+1), fmt.Sprint("http://127.0.0.1:", port+2)

	kubeconfig = filepath.Join(dir, "kubeconfig")
	for path, content := range map[string]string{
		kubeconfig:      fmt.Sprintf(kubeconfigFormat, port, dir+"/apiserver.crt"),
		dir + "/tokens": "admin-token,admin,1,system:masters\n",
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	launch := func(program string, args ...string) *process {
		p, err := start(filepath.Join(dir, filepath.Base(program)+".log"), exec.Command(filepath.Join(Cache(), program), args...))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.kill)
		return p
	}
	launch("etcd/bin/etcd", "--data-dir", dir+"/etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers)

	key := NewAuthority(t).Issue("accounts").File
	server := launch("kube-apiserver/bin/kube-apiserver", "--etcd-servers", etcd, "--cert-dir", dir,
		"--bind-address", "127.0.0.1", "--advertise-address", "127.0.0.1", "--secure-port", fmt.Sprint(port),
		"--endpoint-reconciler-type", "none", "--service-cluster-ip-range", "10.96.0.0/24", "--token-auth-file", dir+"/tokens",
		"--service-account-issuer", "https://127.0.0.1", "--service-account-key-file", key, "--service-account-signing-key-file", key)

	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	err := server.await(ctx, "kube-apiserver", func() bool {
		isReady := exec.CommandContext(ctx, filepath.Join(Cache(), "kubectl/bin/kubectl"), "--kubeconfig", kubeconfig,
			"--cache-dir", dir+"/cache", "get", "--raw", "/readyz").Run() == nil
		return isReady || !wait.Sleep(ctx, time.Second) // each attempt costs much CPU time
	})
	if err = errors.Join(err, ctx.Err()); err != nil {
		t.Fatal(err)
	}

	launch("kube-apiserver/bin/kube-controller-manager", "--kubeconfig", kubeconfig, "--secure-port", "0", "--leader-elect=false",
		"--controllers", kubernetesControllers)
	return kubeconfig
}
