package buckets

import (
	"maps"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/idlekeys"
	"github.com/penstockio/penstock/internal/objstore"
)

// Config has the settings for Google Cloud Storage and Azure.
type Config struct {
	GCSKeyFile     string              `connect:"gcs.credentials.path,default=,format=path,group=Google Cloud Storage,affects=connection" doc:"File with the key of a service account. Without a key: Google's application default credentials."`
	GCSKey         connectapi.Password `connect:"gcs.credentials.json,default=,group=Google Cloud Storage,affects=connection" doc:"That key itself."`
	GCSEndpoint    string              `connect:"gcs.endpoint,default=,format=url,importance=low,group=Google Cloud Storage,affects=connection" doc:"Address of an emulator or of a private endpoint."`
	GCSIsAnonymous bool                `connect:"gcs.anonymous,default=false,importance=low,group=Google Cloud Storage,affects=connection" doc:"Send no credentials, as for a public bucket or an emulator."`

	AzureKey      connectapi.Password `connect:"azure.account.key,default=,group=Azure,affects=connection" doc:"Key of the storage account. Without a key or a token: AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN, or else DefaultAzureCredential."`
	AzureToken    connectapi.Password `connect:"azure.sas.token,default=,group=Azure,affects=connection" doc:"Shared access signature for the container."`
	AzureEndpoint string              `connect:"azure.endpoint,default=,format=url,importance=low,group=Azure,affects=connection" doc:"Address of the account's blob service, for an emulator or a private endpoint."`
}

// IdleKeys returns the settings of [Config] that have no effect on a cloud, which is empty for any other place.
func IdleKeys(cloud objstore.Cloud) []idlekeys.Condition {
	return []idlekeys.Condition{
		idlekeys.When(cloud != objstore.GCS, "without a location that begins with gs://",
			"gcs.credentials.path", "gcs.credentials.json", "gcs.endpoint", "gcs.anonymous"),
		idlekeys.When(cloud != objstore.Azure, "without a location that begins with azure://",
			"azure.account.key", "azure.sas.token", "azure.endpoint"),
	}
}

// URLs describes the URLs by which a pipeline names a connector's location in Google Cloud Storage or Azure.
type URLs struct {
	SchemePrefix string            // such as "delta+"
	LocationKey  string            // the setting that gets the location
	KeyPrefix    string            // of the settings of [Config]
	Settings     map[string]string // that all URLs set
}

// Endpoints returns the endpoints for both clouds.
func (u URLs) Endpoints() []connectapi.Endpoint {
	all := []connectapi.Endpoint{{
		Schemes: []string{u.SchemePrefix + "gs"},
		Example: u.SchemePrefix + "gs://bucket/prefix",
		Needs:   []string{"host"},
		Settings: map[string]string{
			u.LocationKey:                 "gs://{host}{path}",
			u.KeyPrefix + "gcs.endpoint":  "{query.endpoint}",
			u.KeyPrefix + "gcs.anonymous": "{query.anonymous}",
		},
	}, {
		Schemes: []string{u.SchemePrefix + "azure"},
		Example: u.SchemePrefix + "azure://account/container/prefix",
		Needs:   []string{"host", "path"},
		Settings: map[string]string{
			u.LocationKey:                  "azure://{host}{path}",
			u.KeyPrefix + "azure.endpoint": "{query.endpoint}",
		},
	}}
	for _, e := range all {
		maps.Copy(e.Settings, u.Settings)
	}
	return all
}
