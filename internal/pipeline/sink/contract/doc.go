// Package contract declares what a target implements, and what the engine passes to it. Package replica offers these names to
// plugins, so all that it names is released API.
package contract
