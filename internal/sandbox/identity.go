package sandbox

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
)

var (
	// identityVariables are the prefixes of the variables from which the libraries of clouds take credentials.
	identityVariables = []string{
		"AWS_", "AZURE_", "IDENTITY_", "MSI_", "IMDS_ENDPOINT", "GOOGLE_APPLICATION_CREDENTIALS", "GCE_METADATA_", "CLOUDSDK_",
	}

	// neutralVariables are the prefixes of those among them that only say where and how a service is reached.
	neutralVariables = []string{
		"AWS_REGION=", "AWS_DEFAULT_REGION=", "AWS_CA_BUNDLE=", "AWS_ENDPOINT_URL", "AWS_S3_ENDPOINT=", "AWS_USE_",
		"AWS_MAX_ATTEMPTS=", "AWS_RETRY_MODE=", "AWS_EC2_METADATA_DISABLED=",
	}

	// identityFileVariables name files or folders with credentials.
	identityFileVariables = []string{
		"AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
		"AZURE_CLIENT_CERTIFICATE_PATH", "AZURE_CONFIG_DIR", "AZURE_FEDERATED_TOKEN_FILE",
		"GOOGLE_APPLICATION_CREDENTIALS", "CLOUDSDK_CONFIG",
	}

	// podIdentityFolders are where Kubernetes and the clouds put the tokens of a pod.
	podIdentityFolders = []string{
		"/var/run/secrets/kubernetes.io", "/var/run/secrets/eks.amazonaws.com", "/var/run/secrets/pods.eks.amazonaws.com",
		"/var/run/secrets/azure",
	}
)

// withoutIdentity returns an environment in which the libraries of clouds find no credentials.
func withoutIdentity(environment []string) []string {
	kept := slices.DeleteFunc(slices.Clone(environment), func(variable string) bool {
		isPrefix := func(prefix string) bool { return strings.HasPrefix(variable, prefix) }
		return slices.ContainsFunc(identityVariables, isPrefix) && !slices.ContainsFunc(neutralVariables, isPrefix)
	})

	// AWS's libraries open their files even if a connector has its own credentials, and that would end the plugin.
	return append(kept, "AWS_CONFIG_FILE="+os.DevNull, "AWS_SHARED_CREDENTIALS_FILE="+os.DevNull)
}

// identityPaths returns the files and folders with the cloud identity of the worker, and of a plugin's environment.
func identityPaths(environment []string) []string {
	paths := slices.Concat(podIdentityFolders, inHomes(".aws"), inHomes(".azure"), inHomes(".config/gcloud"))
	for _, variable := range slices.Concat(os.Environ(), environment) {
		if name, path, _ := strings.Cut(variable, "="); path != "" && slices.Contains(identityFileVariables, name) {
			paths = append(paths, path)
		}
	}
	return paths
}

// inHomes returns a path below HOME, and below the home of the worker's account if that is another folder.
func inHomes(name string) (paths []string) {
	if home, err := os.UserHomeDir(); err == nil {
		paths = append(paths, filepath.Join(home, name))
	}
	if account, err := user.Current(); err == nil && account.HomeDir != "" {
		paths = append(paths, filepath.Join(account.HomeDir, name))
	}
	return slices.Compact(paths)
}
