// Package cellimits compiles expressions of CEL so that neither checking nor evaluating them takes much time or memory.
package cellimits
