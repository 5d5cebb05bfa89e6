// Package grants names the resources of a worker that the connectors of tenants can use only if the worker's configuration
// grants them. Package sandbox enforces that. A plugin calls [Require] where only it knows what a file or a request is for.
package grants

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// Key is the worker's setting that lists the granted resources.
const Key = "tenant.grants"

// DeniedVariable has the resources that a plugin process may not use, separated by commas, in its environment.
const DeniedVariable = "PENSTOCK_DENIED"

// Resource is something of a worker that tenants can't use by default.
type Resource string

// The resources, as [Key] names them.
const (
	DataDirectory Resource = "data-directory"
	Listeners     Resource = "listeners"
	LinkLocal     Resource = "link-local"
	CloudIdentity Resource = "cloud-identity"
	SSHKeys       Resource = "ssh-keys"
)

// All returns all resources.
func All() []Resource { return []Resource{DataDirectory, Listeners, LinkLocal, CloudIdentity, SSHKeys} }

// Parse returns the resources that the entries of [Key] name.
func Parse(entries []string) (granted []Resource, err error) {
	for _, entry := range entries {
		resource := Resource(strings.TrimSpace(entry))
		if !slices.Contains(All(), resource) {
			return nil, fmt.Errorf("%s: %.100q is none of %s", Key, entry, Join(All()))
		}
		granted = append(granted, resource)
	}
	return granted, nil
}

// Join returns resources with commas between them.
func Join(resources []Resource) string {
	var names []string
	for _, r := range resources {
		names = append(names, string(r))
	}
	return strings.Join(names, ",")
}

var descriptions = map[Resource]string{
	DataDirectory: "the worker's own data",
	Listeners:     "the worker's own listeners",
	LinkLocal:     "link-local addresses",
	CloudIdentity: "the worker's cloud identity",
	SSHKeys:       "the worker's SSH keys",
}

// Refusal is the error for the use of a resource that is not granted.
type Refusal struct {
	Resource Resource
	Target   string // the path or the address; may be empty
}

func (r *Refusal) Error() string {
	what := descriptions[r.Resource]
	if r.Target != "" {
		what += fmt.Sprintf(" (%.300s)", r.Target)
	}

	remedy := "Choose another address"
	switch r.Resource {
	case DataDirectory:
		remedy = "Choose another path"
	case CloudIdentity:
		remedy = "Give the connector credentials of its own"
	case SSHKeys:
		remedy = "Give the connector the private key itself, or a reference to it"
	}
	return fmt.Sprintf("a tenant's connector can't use %s. %s, or add %s to %s in the configuration of all workers",
		what, remedy, r.Resource, Key)
}

// Require returns a [*Refusal] if the worker has denied a resource to this plugin process.
func Require(resource Resource, target string) error {
	if slices.Contains(strings.Split(os.Getenv(DeniedVariable), ","), string(resource)) {
		return &Refusal{Resource: resource, Target: target}
	}
	return nil
}
