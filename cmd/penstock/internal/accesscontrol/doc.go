// Package accesscontrol has the commands that control access: user, acl, access, request and audit.
package accesscontrol
