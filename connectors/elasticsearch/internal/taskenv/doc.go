// Package taskenv has what the parts of a task share: its settings, its status, and its ways to send requests.
//
// A request that documents depend on goes through Env.Admin, and the status shows when it waits. Any other goes through
// Env.QuietAdmin with a short timeout, and is tried again later.
package taskenv
