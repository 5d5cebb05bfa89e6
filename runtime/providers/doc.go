// Package providers resolves references in configurations, as Kafka's configuration providers do (KIP-297). A reference
// is ${provider:path:key} or ${provider:key}, and stands for a value in a properties file, in a file of a folder, in the
// environment, or in Vault.
//
// Configurations are stored and shown with their references. The values exist only where a plugin or a client gets its
// configuration. So a Resolved also replaces values in texts that people see, and puts references back into
// configurations that a plugin has derived.
//
// Secrets that a configuration holds itself are called literal. Mask replaces them by [hidden] for people, and Unmask puts
// the stored ones back. A Keyring seals them for the config topic, as references to a built-in provider. A Resolver
// resolves the configurations of connectors, which may read less than that of the worker.
//
// Values are read anew each time, or at most a second before from Vault.
//
// Invariants
//
//	I1  An error names the configuration key, the reference and what is missing, but no value.
//	I2  A provider reads nothing outside of its allowed paths or names, not even through links.
//	I3  A reference to a configured provider that finds nothing is an error. Text that looks like a reference to
//	    another provider stays as it is. In the URLs and secrets of a pipeline it is an error too, see missing.go.
//	I4  A sealed secret opens only for the connector and the key for which it was sealed.
package providers
