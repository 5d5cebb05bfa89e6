// Package deploy holds what runs Penstock on a machine or in a cluster: a systemd unit with its configuration, the scripts
// that build the Debian package and the container image, and a Helm chart. It has no code but the tests that hold them
// against the binary. docs/operation/deploy.md describes them for users.
package deploy
