// Package contexts has the command context, which stores the addresses and logins of servers under names.
package contexts
