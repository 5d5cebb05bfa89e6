// Package regexpsize tells how large a regular expression becomes when package regexp compiles it. That writes counted
// repetitions out, so a pattern of 3 KB from a user can take 100 MB.
package regexpsize
